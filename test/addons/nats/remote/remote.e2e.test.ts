import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { createPool, pullFrom, saveWith, solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { remote, serve } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolvers } from 'rearguard/worker';
import { lastValueFrom, toArray } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { natsServer } from '../../../support/nats/server.js';
import { start, startWithIpc } from '../../../support/programs.js';
import { waitFor } from '../../../support/wait-for.js';

const MACHINE = new URL('../../../fixtures/nats/remote-machine.mjs', import.meta.url);

const server = natsServer({
  config: `no_auth_user: all
authorization { users: [{ user: all, password: p }, { user: mute, password: p, permissions { publish { deny: "_INBOX.>" } } }] }`,
});

const where = (name: string) => ({ connection: server().url, name });
const numbers = (length: number) => Array.from({ length }, (_, n) => n);
const solveAll = (name: string, tasks: unknown[]) =>
  lastValueFrom(pullFrom(tasks).pipe(solveWith(remote(where(name)), { ordered: true }), toArray()));

function machine(name: string, worker: object = inlineWorker((task) => task)) {
  const pool = createPool(worker as URL, { size: 2 });
  const serving = serve(pool, where(name));
  onTestFinished(async () => void (await Promise.allSettled([pool.close(), serving.closed])));
  return serving;
}

async function storedBytes(stream: string): Promise<number> {
  const nc = await connect({ servers: server().url });
  const { state } = await (await jetstreamManager(nc)).streams.info(stream).finally(() => nc.close());
  return state.bytes;
}

it('solves a stream on two machines, and leaves nothing on the server', async () => {
  await Promise.all([machine('plain').ready, machine('plain').ready]);
  const tasks = [undefined, new Map([[1n, new Date(0)]]), new Float64Array([0.5]), /a/g, ...numbers(2_000)];
  expect(await solveAll('plain', tasks)).toEqual(tasks);
  expect(await storedBytes('rearguard-remote-plain')).toBe(0);
});

it('lets the event loop turn while a slow subscriber takes the results', async () => {
  await machine('sliced').ready;
  const { stdout } = await start('node', ['test/fixtures/nats/slow-subscriber.mjs', server().url, 'sliced']).ended;
  const { total, mostPerTurn } = JSON.parse(stdout);
  expect(total).toBe(2_000);
  expect(mostPerTurn).toBeLessThanOrEqual(8);
});

it('calls named solvers, whose errors keep their name, fields and cause', async () => {
  const solvers = exposeSolvers({
    check(limit: number): number {
      throw Object.assign(new RangeError('too high', { cause: new TypeError('inner') }), { limit });
    },
  });
  machine('named', solvers);
  const pool = createPool(remote<typeof solvers>(where('named')));
  onTestFinished(() => pool.close());
  await expect(pool.solver('check').run(7)).rejects.toMatchObject({
    name: 'TaskError',
    cause: { name: 'RangeError', message: 'too high', limit: 7, cause: { name: 'TypeError' } },
  });
});

it('sends values above max_payload through the object store, and deletes them', async () => {
  machine('large');
  const task = randomBytes(1_500_000);
  const [result] = await solveAll('large', [task]);
  expect(task.equals(result as Buffer)).toBe(true);
  await waitFor(async () => expect(await storedBytes('OBJ_rearguard-remote-large')).toBe(0));
});

it('uses an object store that was created with a size', async () => {
  const nc = await connect({ servers: server().url });
  onTestFinished(() => nc.close());
  const { streams } = await jetstreamManager(nc);
  const [name, prefix] = ['OBJ_rearguard-remote-sized', '$O.rearguard-remote-sized'];
  await streams.add({ name, subjects: [`${prefix}.C.>`, `${prefix}.M.>`], max_bytes: 2 ** 23, allow_direct: true });
  const written: { subject: string; json(): unknown }[] = [];
  nc.subscribe(`${prefix}.>`, { callback: (_, message) => void written.push(message) });
  await nc.flush();

  machine(
    'sized',
    inlineWorker((task: string) => task.length),
  );
  expect(await solveAll('sized', ['x'.repeat(1_500_000)])).toEqual([1_500_000]);

  // Machines of other releases rely on this layout: the pieces, and then the metadata that leads to them.
  await nc.flush();
  const metadata = written.at(-1)?.json() as { name: string; nuid: string; chunks: number };
  expect(written.map(({ subject }) => subject)).toEqual([
    ...numbers(metadata.chunks).map(() => `${prefix}.C.${metadata.nuid}`),
    `${prefix}.M.${Buffer.from(metadata.name).toString('base64url')}`,
  ]);
});

it('loses nothing when a machine and the server are killed', async () => {
  const results = solveAll('killed', numbers(200));
  await startWithIpc(MACHINE, [server().url, 'killed']).ended;
  await server().kill();
  await server().start();
  machine('killed');
  expect(await results).toEqual(numbers(200));
});

it('resumes from a journal', async () => {
  machine('resumed');
  const saved: unknown[] = [];
  function save(result: unknown, failAt?: number): void {
    if (result === failAt) throw new Error('disk full');
    saved.push(result);
  }
  const run = (failAt?: number) =>
    lastValueFrom(
      workerPool({
        worker: remote(where('resumed')),
        scheduler: numbers(100),
        ordered: true,
        journal: fileJournal(join(server().folder, 'journal'), { id: String, replay: 'none' }),
      }).pipe(saveWith((result) => save(result, failAt), { concurrency: 1 })),
    );
  await expect(run(40)).rejects.toThrow('disk full');
  await run();
  expect(saved).toEqual(numbers(100));
});

it('fails a caller that lacks permission to reply to the machines', async () => {
  machine('mute');
  const worker = remote({ connection: { servers: server().url, user: 'mute', pass: 'p' }, name: 'mute' });
  await expect(lastValueFrom(workerPool({ worker, scheduler: [1] }))).rejects.toThrow('check the permissions');
});

it('stops serving if the worker file cannot be loaded', async () => {
  const { closed } = machine('missing', new URL('./missing.mjs', import.meta.url));
  await expect(closed).rejects.toMatchObject({ name: 'SpawnError' });
});

it('closes both ends while there is no server', async () => {
  const nowhere = { connection: '127.0.0.1:1', name: 'nowhere' };
  const pool = createPool(remote(nowhere));
  const { closed } = serve(pool, nowhere);
  await pool.close();
  await expect(closed).resolves.toBeUndefined();
});
