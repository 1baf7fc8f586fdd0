import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { endOf, runCommand, startCommand, withCommand } from '../support/command.js';
import { natsServer } from '../support/nats/server.js';
import { ROOT, type Running, start, temporaryFolder } from '../support/programs.js';

const COMMAND = join(ROOT, 'dist/node/command/rearguard.js');
const server = natsServer();

const ndjson = (...values: unknown[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join('');
const argsOf = (command: string, name: string, more: string): string[] =>
  `${command} --nats ${server().url} --name ${name} ${more}`.trim().split(' ');
const host = (name: string, worker: string, more = ''): Running =>
  start('node', [
    COMMAND,
    ...argsOf('host', name, `--host one --size 1 --worker test/fixtures/${worker}.worker.mjs ${more}`),
  ]);
const metricsOf = async (running: Running): Promise<string> =>
  (await fetch(`${(await running.until('stdout', /board at (\S+)\n/))[1]}metrics`)).text();

describe('rearguard run --nats', () => {
  it('retries, prints lines, and goes on with its journal, on a host that serves run after run', async () => {
    const one = host('any', 'any', '--logs capture --labels gpu --board :0');
    const folder = temporaryFolder();
    const run = (more: string, ...tasks: unknown[]) =>
      runCommand(argsOf('run', 'any', `--journal j --on gpu ${more}`), ndjson(...tasks), folder);
    const flaky = {
      do: 'inTurn',
      turns: [
        { do: 'print', lines: ['hello'], next: { do: 'throw' } },
        { do: 'echo', value: 1 },
      ],
    };
    expect(await run('--retry 2 --report r.html --board :0', flaky)).toEqual({
      code: 0,
      stdout: '1\n',
      stderr: expect.stringMatching(/^rearguard run: board at http:.*\none: hello\n$/s),
    });
    expect(readFileSync(join(folder, 'r.html'), 'utf8')).toContain('"done":1,"failed":0,"retried":1');
    expect(await run('--resume', flaky, { do: 'echo', value: 2 }, { do: 'throw' })).toMatchObject({
      code: 1,
      stdout: '2\n',
    });
    expect(await metricsOf(one)).toMatch(
      /outcome="done"\} 2\n.*outcome="failed"\} 2\n.*redeliveries_total\{pool="any"\} 1\n/s,
    );
    one.signal('SIGTERM');
    expect(await one.ended).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/\nhello\n.*one: stopped, 4 tasks/s),
    });
  });

  it('insists on a version of the worker, and names the host in each outcome', async () => {
    host('versions', 'any', '--worker-version 1.4');
    const args = argsOf('run', 'versions', '--outcomes --worker-version 1.4 --journal j');
    const { stdout } = await runCommand(args, ndjson({ do: 'echo', value: 1 }, { do: 'throw' }), temporaryFolder());
    expect(stdout.match(/"host":"one"\}\n/g)).toHaveLength(2);
  });

  it.each([
    ['named', '--solver survive', '1\n2\n'],
    ['batch', '--window 2,1h', '[1,2]\n[1,2]\n'],
  ])('uses a %s solver in a process, and says if it is not asked for', async (worker, more, stdout) => {
    host(worker, worker, '--isolation process');
    const run = (options: string) => runCommand(argsOf('run', worker, options), '1\n2\n');
    const [wrong, right] = await Promise.all([run(''), run(`--ordered ${more}`)]);
    expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining(more.slice(2, 8)) });
    expect(right).toMatchObject({ code: 0, stdout });
  });

  it('prints the same as on one machine, in the script of the documentation', async () => {
    const folder = join(ROOT, 'docs/snippets/how-to/command');
    const remote = start('sh', ['on-hosts.sh'], folder, { PATH: `${withCommand().PATH}`, NATS_URL: server().url });
    const { stdout } = await runCommand(['run', 'tax.worker.js', '--ordered', 'orders.ndjson'], '', folder);
    expect(stdout).not.toBe('');
    expect(await remote.ended).toMatchObject({ code: 0, stdout });
  });

  it('says that it waits for a host, and keeps the tasks when it is interrupted', async () => {
    const folder = temporaryFolder();
    const child = startCommand(argsOf('run', 'nobody', '--dead dead'), folder);
    child.stdin.write('7\n');
    expect(String(await once(child.stderr, 'data'))).toContain('rearguard host --name nobody');
    child.kill('SIGINT');
    expect((await endOf(child)).code).toBe(130);
    expect(JSON.parse(readFileSync(join(folder, 'dead'), 'utf8'))).toMatchObject({ task: 7, attempts: 0 });
  });
});

describe('rearguard host', () => {
  it('gives back a task whose program was killed by the signal that interrupts the host', async () => {
    const interrupted = host('signalled', 'interrupted-program', '--setup-data true');
    const run = runCommand(argsOf('run', 'signalled', ''), '7\n');
    expect((await interrupted.ended).code).toBe(0);
    host('signalled', 'interrupted-program', '--setup-data false');
    expect(await run).toMatchObject({ code: 0, stdout: '7\n' });
  });

  it.each([
    ['forgets-to-expose', 1, 'exposeSolver'],
    ['no-such', 2, 'there is no worker file'],
  ])('tells what is wrong with %s.worker.mjs', async (worker, code, text) => {
    expect(await host('wrong', worker).ended).toMatchObject({ code, stderr: expect.stringContaining(text) });
  });

  it.each([
    ['keda.yaml', (text: string) => text.match(/--[\w-]+=\S+/g) ?? []],
    [
      'rearguard-host@.service',
      (text: string) => /ExecStart=.* host (--name.*)/.exec(text.replaceAll('%i', 'primes'))?.[1]?.split(' ') ?? [],
    ],
  ])('with the arguments in %s, works off the lag that a controller shows', async (file, argsIn) => {
    const { url } = server();
    const read = (name: string): string => readFileSync(join(ROOT, 'docs/snippets/how-to/hosts', name), 'utf8');
    const controller = start('node', ['build/docs/snippets/how-to/hosts/board.js'], ROOT, { NATS_URL: url, PORT: '0' });
    const series = /query: sum\((.*)\)/.exec(read('keda.yaml'))?.[1];
    await expect.poll(() => metricsOf(controller), { timeout: 30_000 }).toContain(`\n${series} 1000\n`);
    const args = [COMMAND, 'host', ...argsIn(read(file)), '--connection', url, '--size', '1', '--run', 'main'];
    expect((await start('node', args, join(ROOT, 'build/docs/snippets/how-to')).ended).code).toBe(0);
    expect(await controller.ended).toMatchObject({ code: 0, stdout: expect.stringContaining('1229 primes') });
  });
});
