import { defineCommand } from '../../../command-line/command-spec.ts';

export const taskQueueLogin = defineCommand({
  path: ['task', 'queue', 'login'],
  summary: "print what lets a program into the fleet's queue of tasks",
  description: [
    'For programs that run elsewhere than on the fleet: they find it by the variable CELL_TASKS, which names the file. It has ' +
      'a private key, and is good for a day, whatever becomes of the token that you are logged in with. Jobs of the fleet ' +
      'have the secret "cell:tasks" instead.',
  ],
  arguments: {},
  flags: {},
  examples: [
    {
      command: '(umask 077; cellctl task queue login >tasks.pem)',
      what: 'Then: CELL_TASKS=tasks.pem node report.ts',
    },
  ],
  async run({ client, world }) {
    const { login } = await client().identity.getTaskLogin({}, { signal: world.signal });
    await world.output.write(login);
  },
});
