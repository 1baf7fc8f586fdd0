import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createPool, type PoolStatus } from 'rearguard';
import { remote } from 'rearguard/nats';
import { expect, onTestFinished, test } from 'vitest';
import { runCommand, startCommand } from '../../support/command.js';
import { natsServer } from '../../support/nats/server.js';
import { temporaryFolder } from '../../support/programs.js';
import { waitFor } from '../../support/wait-for.js';

const RUN = ['run', 'test/fixtures/nats/file-gate.worker.mjs', '--size', '1', '--status-port'];
const server = natsServer();

async function startReady(mode: string, name: string, command = RUN) {
  const run = startCommand([...command, '0', ...(mode === 'stdin' ? [] : ['--nats', server().url, mode, name])]);
  let log = '';
  run.child.stderr.on('data', (text) => (log += text));
  await run.until('stderr', /\/status\n/);
  const url = new URL(/http:\S+/.exec(log)?.[0] as string);
  const codeOf = async (path: string, method = 'HEAD') => (await fetch(new URL(path, url), { method })).status;
  const untilProbe = (code: number) => waitFor(async () => expect(await codeOf('/readyz')).toBe(code));
  await untilProbe(200);
  return { run, url, codeOf, untilProbe };
}

test.each(['stdin', '--queue', '--serve'])('shows a running task, and is not ready in a shutdown: %s', async (mode) => {
  const gate = join(temporaryFolder(), 'secret');
  const { run, url, codeOf } = await startReady(mode, 'watched');
  if (mode === 'stdin') run.child.stdin.write(`${JSON.stringify(gate)}\n`);
  else if (mode === '--queue')
    await runCommand(['queue', 'add', 'watched', '--nats', server().url], JSON.stringify(gate));
  else {
    const pool = createPool(remote({ connection: server().url, name: 'watched' }));
    onTestFinished(() => pool.terminate());
    pool.run(gate).catch(() => undefined);
  }
  await run.until('stderr', /task started/);
  await waitFor(async () => {
    const status = (await (await fetch(url)).json()) as PoolStatus;
    expect(status.workers).toMatchObject([{ running: [{ attempt: 1 }] }]);
    expect(JSON.stringify(status)).not.toContain('secret');
  });
  run.signal('SIGTERM');
  await run.until('stderr', /interrupted/);
  expect([await codeOf('/livez'), await codeOf('/readyz')]).toEqual([200, 503]);
  writeFileSync(gate, '');
  expect((await run.ended).code).toBe(143);
});

test('only reads, rejects a port that is in use, and ends with the run', async () => {
  const { run, url, codeOf } = await startReady('stdin', '');
  expect([url.hostname, await codeOf('/status', 'POST'), await codeOf('/other')]).toEqual(['127.0.0.1', 405, 404]);
  expect(await runCommand([...RUN, url.port])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('EADDRINUSE'),
  });
  run.child.stdin.end();
  expect((await run.ended).code).toBe(0);
});

test.each([
  ['is ready while a recycled worker is replaced', '0', 0, 200],
  ['is ready during one restart after a crash', 'process.exit(1)', 0, 200],
  ['is not ready from a failed start until a worker has loaded', '0', 1, 503],
])('%s', async (_, solve, failures, code) => {
  const folder = temporaryFolder();
  const [file, gate] = [join(folder, 'a.worker.mjs'), join(folder, 'gate')];
  writeFileSync(file, `export default (isLast) => isLast && ${solve};`);
  const command = ['run', file, '--size', '1', '--recycle', '2', '--status-port'];
  const { run, url, codeOf, untilProbe } = await startReady('stdin', '', command);
  writeFileSync(
    file,
    `import { appendFileSync, existsSync, statSync } from 'node:fs';
    import { setTimeout } from 'node:timers/promises';
    const starts = new URL('starts', import.meta.url);
    appendFileSync(starts, '.');
    if (statSync(starts).size <= ${failures}) throw new Error('no database');
    while (!existsSync(new URL('gate', import.meta.url))) await setTimeout(10);
    export default () => 0;`,
  );
  run.child.stdin.write('false\ntrue\n');
  await waitFor(async () => expect(await (await fetch(url)).json()).toMatchObject({ workers: [{ id: 2 + failures }] }));
  expect(await codeOf('/readyz')).toBe(code);
  writeFileSync(gate, '');
  await untilProbe(200);
  run.child.stdin.end();
  await run.ended;
});

test('is not ready while NATS is down', async () => {
  const machines = await Promise.all(['--queue', '--serve'].map((mode) => startReady(mode, 'outage')));
  await server().kill();
  for (const { untilProbe } of machines) await untilProbe(503);
  await server().start();
  for (const { untilProbe } of machines) await untilProbe(200);
});
