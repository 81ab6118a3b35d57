#!/bin/sh
# Repeats what tests do a few times only, with other seeds: test/soak.sh MINUTES, for each part. All parts run, also
# after one has found something.
set -u
minutes=$1
cd "$(dirname "$0")/.." || exit 1
failed=''

part() {
  name=$1
  shift
  echo "soak: $name"
  "$@" || failed="$failed $name"
}

# Always the same; each run of the tests has the first forty.
part seeds npm run --silent sim -- --seeds 300 --from 1
part sim npm run --silent sim -- --minutes "$minutes"
# For each of some forty readers.
part fuzz npm run --silent fuzz -- --seconds "$((minutes * 60 / 40 + 1))"
part nemesis npm run --silent nemesis -- --minutes "$minutes"
export CELL_TEST_ROUNDS="$((minutes * 6))"
part kills vitest run --project pairs test/cluster/agents/adoption.cluster.test.ts -t 'at random moments'
part members vitest run --project pairs test/cluster/members/failover.cluster.test.ts -t 'again and again'
part tasks env CELL_TEST_ROUNDS="$((minutes * 10))" vitest run --project unit task/src/kill-rounds.test.ts task/src/cut-connections.test.ts
part fleets env CELL_TEST_ROUNDS="$((minutes * 10))" vitest run --project pairs test/cluster/tasks/killed-daemons.cluster.test.ts
part rollouts vitest run --project unit control-plane/src/plan/rollout-properties.test.ts
part demos env CELL_DEMO_INTERRUPTIONS="$((minutes * 2))" vitest run --project pairs test/cluster/demo/demo.cluster.test.ts -t 'at any moment'
export CELL_TEST_SOAK=1
part packages env CELL_TEST_COMPRESSION= vitest run --project pairs test/packages
part benches vitest run --project pairs test/bench
export CELL_TEST_RELEASES=25 CELL_TEST_REQUESTS=100000
part gateways vitest run --reporter=verbose --project lab test/lab/fleet/gateway.lab.test.ts -t 'no request is lost|floats'

if [ -n "$failed" ]; then
  echo "soak: found something in:$failed"
  exit 1
fi
echo 'soak: all held'
