/** Writes docs/job-file.md from the schema of job files: node scripts/generate-job-file-docs.ts */
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { defaultOf, type FieldSchema, jobFileSchema, renderValue, type SectionSchema } from '@cell/job';

const root = resolve(import.meta.dirname, '..');
export const pageFile = resolve(root, 'docs/job-file.md');

if (import.meta.main) {
  writeFileSync(pageFile, renderPage());
  process.stdout.write(`Wrote ${pageFile}\n`);
}

/** The page that documents every field. */
export function renderPage(): string {
  const example = (name: string) => readFileSync(resolve(root, 'examples', name), 'utf8').trimEnd();
  return [
    opening(example('web.toml'), example('pi.toml')),
    ...jobFileSchema.map(renderSection),
    closing(example('front.toml')),
  ].join('\n');
}

function opening(service: string, sandboxed: string): string {
  return `<!-- Made by scripts/generate-job-file-docs.ts from the schema in job/src/schema. Don't edit by hand. -->

# Job files

A job file says what should run: one job, in [TOML 1.0](https://toml.io/en/v1.0.0). \`cellctl job plan FILE\` shows what
it would change, \`cellctl job run FILE\` makes it so. A file that is wrong gets every problem at once, each with its
line, key, value and what is allowed, and changes nothing:

\`\`\`text
web.toml:7: resources.memory = "12 potatoes": must be a size such as "512MiB" (a number and MiB or GiB, …)
web.toml:9: comand = ["node"]: is no key of a job file; did you mean "command"? (keys here: name, type, …)
\`\`\`

The shortest job file:

\`\`\`toml
name = "hello"
command = ["sleep", "infinity"]
\`\`\`

A whole one, \`examples/web.toml\`:

\`\`\`toml
${service}
\`\`\`

One that is shut off from its nodes, \`examples/pi.toml\`:

\`\`\`toml
${sandboxed}
\`\`\`
`;
}

function renderSection(section: SectionSchema): string {
  const rows = Object.values(section.fields).map((field) => renderRow(field, section));
  return [
    `## ${title(section)}`,
    '',
    section.doc + (section.entriesMax === undefined ? '' : ` At most ${section.entriesMax}.`),
    '',
    '```toml',
    renderExample(section),
    '```',
    '',
    '| Key | Allowed | Default |',
    '|---|---|---|',
    ...rows.map(({ allowed }) => allowed),
    '',
    ...rows.map(({ doc }) => doc),
    '',
  ].join('\n');
}

function title(section: SectionSchema): string {
  if (section.shape === 'root') return 'Top level';
  return section.shape === 'list' ? `\`[[${section.key}]]\`` : `\`[${section.key}]\``;
}

function renderRow(field: FieldSchema<unknown>, section: SectionSchema): { allowed: string; doc: string } {
  const key = section.shape === 'map' ? '*NAME*' : `\`${field.key}\``;
  // Only what looks like a value is set as code, and a bar would end the table's cell.
  const allowed = field.type.allowed.replaceAll(/"[^"]*"|\[[^\]]*\]/g, '`$&`').replaceAll('|', '\\|');
  return { allowed: `| ${key} | ${allowed} | ${renderDefault(field)} |`, doc: `- ${key}: ${field.doc}` };
}

function renderDefault(field: FieldSchema<unknown>): string {
  if (field.required === true) return '**required**';
  if (field.defaultText !== undefined) return field.defaultText;
  const written = (value: unknown) => `\`${renderValue(field.type.toFile(value))}\``;
  const differing = Object.keys(field.defaultByType ?? {}).map((type) => {
    return `; ${type} jobs: ${written(defaultOf(field, type as 'batch' | 'service' | 'system'))}`;
  });
  return written(field.default) + differing.join('');
}

/** All keys of the section with the schema's examples. */
function renderExample(section: SectionSchema): string {
  const shown = Object.values(section.fields).filter((field) => !exampleLeavesOut(section, field));
  const lines = shown.map(({ key, example }) => `${key} = ${example}`);
  const header = section.shape === 'list' ? [`[[${section.key}]]`] : [`[${section.key}]`];
  return [...(section.shape === 'root' ? [] : header), ...lines].join('\n');
}

/** The checks in examples are http ones, which have no command; a host has no port of its own, and one certificate; a file has one origin. */
function exampleLeavesOut(section: SectionSchema, field: FieldSchema<unknown>): boolean {
  const isCheck = section.key === 'health' || section.key === 'ready';
  return (
    (isCheck && field.key === 'command') ||
    (section.key === 'files' && ['content', 'on_change', 'signature'].includes(field.key)) ||
    (section.key === 'expose' && ['listen', 'certificate'].includes(field.key))
  );
}

function closing(front: string): string {
  return `## Files that know other jobs

A proxy that always has the instances of the job \`api\`, wherever they are, \`examples/front.toml\`:

\`\`\`toml
${front}
\`\`\`

- \`\${jobs.api.http}\` is the address (\`host:port\`) of an instance that gets requests, at its port \`http\`. The line stands
  once for each of them, in a steady order. If the line names several ports of the job, all are those of one instance.
- \`\${jobs.api.http|,}\` is all of them in one line, with what stands after the \`|\` between them.
- **A job without instances** has no such line. An instance that is to start waits up to 15 s for the first one, and then
  starts without: two jobs may need each other. While the control plane is away, files keep the addresses that they have.
- **Changes** within 2 s are one. The file is replaced as a whole. A new value of a secret is there after 2 minutes at most.
  Give the job that is named \`[stop] leave = "5s"\`, and its instances serve on until all files are without them.
- **\`on_change = "restart"\`** comes when the other job has been quiet for 15 s, or after a minute. Instances leave the traffic
  first, and restart one after the other; one that does not come back holds up the others for an hour. It is no
  failure: \`cellctl events\` says which file it was. Batch jobs can't have it, nor jobs that name themselves.
- **A job that names itself** has all its instances there that have a place, also those that do not answer yet: members of a
  cluster must know each other first.

Any job of the fleet can be named, as by [DNS](traffic.md#by-name-inside-the-fleet).

## What Cell sets

The command finds these in its environment, and \`\${…}\` stands for each of them in \`command\`, in the \`command\` of
\`[health]\`, in the values of \`[environment]\` and in \`working_directory\`. A reference to any other \`CELL_\` name is
refused, and so is one to a folder that the job does not ask for. Other names are left to a shell.

| Name | Holds |
|---|---|
| \`CELL_JOB\` | name of the job |
| \`CELL_JOB_VERSION\` | version of the job that the instance runs |
| \`CELL_ALLOCATION\` | id of the allocation |
| \`CELL_INSTANCE\` | which of the job's instances it is, counted from 0 |
| \`CELL_JOB_RUN\` | of a job with \`schedule\`, \`dispatch\` or \`after\`: the number of its run, as \`cellctl run list\` shows it. It stays when the run is tried again, also on another node |
| \`CELL_NODE\` | name of the node |
| \`CELL_ADDRESS\` | address at which the node's ports are reached, when the instance starts |
| \`CELL_PORT_<NAME>\` | number of the port of that name, in upper case and with \`_\` for \`-\` |
| \`CELL_ADDRESS_<NAME>\` | both as \`10.0.0.1:8080\` or \`[fd00::1]:8080\` |
| \`CELL_GPU_MEMORY_SHARE\` | where \`[[gpu]]\` has a \`memory\`: which part of a GPU's whole memory that is there, such as \`0.25\` |
| \`STATE_DIRECTORY\`, \`CACHE_DIRECTORY\`, \`LOGS_DIRECTORY\` | the folders of \`directories\` |
| \`CREDENTIALS_DIRECTORY\` | the folder with a file for each of \`[secrets]\` and \`[credentials]\` |

Write URLs as \`http://\${CELL_ADDRESS_HTTP}/\`: an IPv6 address needs its brackets there, which \`CELL_ADDRESS\` does not have.

## Units

- **Lengths of time** are a number and \`ms\`, \`s\`, \`m\`, \`h\` or \`d\`: \`"500ms"\`, \`"1.5s"\`. There is no \`"1m30s"\`.
- **Memory** is a number and \`MiB\` or \`GiB\`, which must give whole MiB. Decimal units (MB, GB) are refused, because nobody can tell
  whether the person meant them; the error names the binary size.
- **Processor** is a number of cores, also a part of one: \`0.1\`, \`2\`.

## What nodes must be able to do

Nodes differ: one whose agent runs workloads as units of systemd can do most of what stands here, one that runs them as
plain processes can do none of it, and a device is there or not. A node that can't do what a job asks for is not taken,
and if that leaves none, \`cellctl job plan\` and \`cellctl job run\` say which key asks for what, and the latter ends with
exit code 2. Asked for is what the file says: \`sandbox = "default"\` and keys that are left out ask for nothing. What
runs already is left alone if its node can do less than before.

## How long a file may be

The text of \`command\`, the checks' \`command\` and \`[environment]\` together is at most 256 KiB in UTF-8, and a
file at most 1 MiB.
`;
}
