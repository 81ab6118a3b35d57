# Each target does its own set-up. "make help" lists them.
.PHONY: help setup check test demo demo-tasks demo-stop bench packages repository lab lab-stop vm-test soak
.DEFAULT_GOAL := help
KEEP ?=
PART ?=
STRICT ?=
export KEEP PART STRICT

help: ## Lists the targets
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' Makefile | expand -t 18

setup: ## Installs Node, npm and the dependencies into this folder; does nothing when they are there
	@scripts/setup

check: ## The gate: types, format, lint, allowed imports, dead code, contracts, tree
	@scripts/setup check
	@scripts/run npm run --silent check

test: ## All tests; closes with "N passed, N failed, N skipped"; PART=unit for quick answers, STRICT=1 to forgive none
	@scripts/setup test
	@scripts/run npm run --silent test

soak: ## What chance finds, each for MINUTES=10: simulated clusters and rollouts, bad input, real members that are hurt, kills while writing; and the tests that make test leaves to it
	@scripts/setup test
	@scripts/run sh test/soak.sh "$(or $(MINUTES),10)"

demo: ## A fleet on this machine that loses its leader; KEEP=1 leaves it up
	@scripts/setup demo
	@scripts/run node test/demo/main.ts

demo-tasks: ## A hundred workers on a fleet, and a queue of tasks that loses two machines; KEEP=1 leaves it up
	@scripts/setup demo-tasks
	@scripts/fetch-nats-server
	@scripts/run node test/demo/main.ts tasks

demo-stop: ## Ends what a demo with KEEP=1 left up, and removes it
	@scripts/setup
	@scripts/run node test/demo/main.ts stop

bench: ## Measurements, one JSON object a line; BENCH="raft failover" picks some
	@scripts/setup bench
	@scripts/run npm run --silent bench -- $(BENCH)

packages: ## Debian packages for amd64 and arm64, in dist/packages/; ARCH=amd64 builds one, VERSION=1.2.3 names them
	@scripts/setup packages
	@scripts/run node packaging/src/packages/main.ts --arch "$(ARCH)" --version "$(VERSION)"

repository: packages ## A signed apt repository of them, in dist/repository/; URL=https://… is where it will be served
	@scripts/setup repository
	@scripts/run node packaging/src/repository/main.ts --url "$(URL)" --key "$(KEY)"

lab: ## Six machines with systemd and a fleet on them, to play with, until Ctrl-C; takes root
	@scripts/setup lab
	@scripts/setup packages
	@scripts/setup repository
	@scripts/fetch-nats-server
	@scripts/run node test/lab/lab-main.ts

lab-stop: ## Ends the lab of this checkout; LAB=NAME, if it has several
	@scripts/setup
	@scripts/run node test/lab/lab-main.ts stop

vm-test: ## Tests on emulated machines with kernels of their own, of Debian 12 and 13: half an hour; takes root; SUITE=trixie for one
	@scripts/setup vm
	@scripts/setup repository
	@scripts/setup packages
	@scripts/run vitest run --project vm
