import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createPool } from 'rearguard';
import { remote } from 'rearguard/nats';
import { expect, onTestFinished, test } from 'vitest';
import { startNatsServer } from '../../support/nats/nats-server.mjs';
import { natsServer } from '../../support/nats/server.js';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';

const WORKER = 'test/fixtures/nats/file-gate.worker.mjs';
const SNIPPETS = join(ROOT, 'examples/nats/remote');
const server = natsServer();

const startMachine = (name: string, args: string[], url = server().url) =>
  start('node', ['dist/node/cli/rearguard.js', 'run', '--nats', url, '--serve', name, '--size', '1', ...args]);

const startSnippet = (...args: string[]) => start('node', args, SNIPPETS, { NATS_URL: server().url });

function call(name: string, task: string): Promise<unknown> {
  const pool = createPool(remote({ connection: server().url, name }));
  onTestFinished(() => pool.terminate());
  return pool.run(task);
}

test.each(['queue', 'queue status', 'queue status jobs', 'queue add jobs', 'run'])(
  '`rearguard %s URL` does not print the password of the misplaced address',
  async (command) => {
    const args = ['dist/node/cli/rearguard.js', ...command.split(' '), 'nats://admin:hunter2@example.com'];
    expect(await start('node', args).ended).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.not.stringContaining('hunter2'),
    });
  },
);

test('`rearguard queue add` does not print a password in the name of a file with an invalid line', async () => {
  const file = join(temporaryFolder(), 'admin:hunter2@host');
  writeFileSync(file, '1\n{\n');
  const args = ['dist/node/cli/rearguard.js', 'queue', 'add', 'masked', file, '--nats', server().url];
  expect((await start('node', args).ended).stderr).toContain('admin:@host:2: ');
});

test('finishes its running task after a signal, and shows its progress', async () => {
  const gate = join(temporaryFolder(), 'gate');
  const machine = startMachine('drain', [WORKER, '--progress', 'always']);
  const result = call('drain', gate);
  await machine.until('stderr', /task started/);
  machine.signal('SIGTERM');
  await machine.until('stderr', /interrupted/);
  writeFileSync(gate, '');
  expect(await result).toBe('finished');
  const stderr = expect.stringMatching(/serving drain with 1 worker\n.*1 task/s);
  expect(await machine.ended).toEqual({ code: 143, stdout: '', stderr });
});

test('leaves its task to another machine after a second signal, where --timeout applies', async () => {
  const machine = startMachine('abort', [WORKER]);
  const failure = call('abort', join(temporaryFolder(), 'gate')).catch((error) => error);
  await machine.until('stderr', /task started/);
  machine.signal('SIGINT');
  await machine.until('stderr', /interrupted/);
  machine.signal('SIGTERM');
  expect((await machine.ended).code).toBe(130);
  startMachine('abort', [WORKER, '--timeout', '50ms']);
  expect(await failure).toMatchObject({ message: expect.stringContaining('50 ms') });
});

test('stops at a signal while the server is down', async () => {
  const own = await startNatsServer();
  onTestFinished(own.close);
  const machine = startMachine('alone', [WORKER], own.url);
  await machine.until('stderr', /serving/);
  await own.kill();
  machine.signal('SIGTERM');
  expect((await machine.ended).code).toBe(143);
});

test('passes --worker-data to its workers', async () => {
  const data = join(temporaryFolder(), 'data.json');
  writeFileSync(data, '{"a":"found"}');
  startMachine('lookup', ['test/fixtures/cli/lookup.worker.mjs', '--worker-data', data]);
  expect(await call('lookup', 'a')).toBe('found');
});

test('shows a count without a total or a percentage', async () => {
  const machine = startMachine('endless', ['test/fixtures/nats/queue.worker.mjs', '--progress', 'always']);
  await call('endless', 'a');
  await machine.until('stderr', /1 task.*\n/);
  machine.signal('SIGTERM');
  expect((await machine.ended).stderr).not.toMatch(/%| of /);
});

test('exits if its worker file does not load', async () => {
  const file = join(temporaryFolder(), 'broken.mjs');
  writeFileSync(file, 'throw new Error("no model")');
  const ending = await startMachine('broken', [file]).ended;
  expect(ending).toMatchObject({ code: 2, stderr: expect.stringContaining('no model') });
});

test('the caller and the machine in the guide work together', async () => {
  const machine = startSnippet('serve.ts');
  expect(await startSnippet('call.ts').ended).toMatchObject({ code: 0, stdout: '1\n2\n3\n' });
  machine.signal('SIGTERM');
  expect((await machine.ended).code).toBe(143);
});

test('the shards in the guide solve each task once', async () => {
  const outputs = ['0', '1'].map(async (shard) => {
    startMachine(`words-${shard}`, [join(SNIPPETS, 'count.worker.ts')]);
    return (await startSnippet('shards.ts', shard, '2').ended).stdout;
  });
  expect(await Promise.all(outputs)).toEqual(['1\n3\n', '2\n']);
});
