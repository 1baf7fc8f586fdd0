import { type OpenPoolOptions, openPool, RearguardError, workerPool } from 'rearguard';
import { inlineBatchWorker, inlineWorker } from 'rearguard/testing';
import { firstValueFrom, lastValueFrom, toArray } from 'rxjs';
import { afterEach, expect, test } from 'vitest';
import { ADDONS, type AddonTable } from '../../../src/pool/addons/eager-addons.js';
import { ADDONS as LAZY } from '../../../src/pool/addons/lazy-addons.js';
import { takeAddonsFrom } from '../../../src/pool/addons/pool-addons.js';
import { counted } from '../../support/pipes.js';
import { withoutStall } from '../../support/without-stall.js';

afterEach(() => takeAddonsFrom(ADDONS));

/** Add-ons arrive when the test says so. Call it after the worker was made, which brings its own. */
function network() {
  const asked: string[] = [];
  const ends: Record<string, { arrive(): void; fail(cause: unknown): void }> = {};
  const load = (name: keyof AddonTable) => () =>
    new Promise((resolve, fail) => {
      asked.push(name);
      ends[name] = { arrive: () => resolve(ADDONS[name]()), fail };
    });
  takeAddonsFrom({ keys: load('keys'), windows: load('windows'), policies: load('policies') } as AddonTable);
  return { asked, ends };
}

/** A pool whose only worker is ready. */
async function started(options: OpenPoolOptions<string> = {}) {
  const begun: string[] = [];
  const worker = inlineWorker((task: string) => {
    begun.push(task);
    return task.toUpperCase();
  });
  const net = network();
  const pool = openPool(worker, { size: 1, ...options });
  await pool.run('first');
  return { pool, begun, ...net };
}

test('calls wait for the add-on of the first, and a stream that is open goes on', async () => {
  const { pool, begun, asked, ends } = await started();
  expect(asked).toEqual([]);
  const stream = pool.map(['s', 't']);
  const calls = Promise.all([pool.run('a', { key: 1 }), pool.run('b'), pool.run('c', { key: 1 })]);
  expect(await stream).toEqual(['S', 'T']);
  expect([asked, begun]).toEqual([['keys'], ['first', 's', 't']]);
  ends.keys?.arrive();
  expect(await calls).toEqual(['A', 'B', 'C']);
  expect(begun.slice(3)).toEqual(['a', 'b', 'c']);
  await pool.close();
});

test('a pool that is closed meanwhile finishes its calls, but for one that was cancelled', async () => {
  const { pool, begun, ends } = await started();
  const abort = new AbortController();
  const calls = Promise.allSettled([pool.run('a', { key: 1, signal: abort.signal }), pool.run('b', { key: 1 })]);
  abort.abort('left');
  const closed = pool.close();
  ends.keys?.arrive();
  expect(await calls).toMatchObject([{ reason: 'left' }, { value: 'B' }]);
  await closed;
  expect(begun).toEqual(['first', 'b']);
});

test('if an add-on cannot be loaded, the pool fails and no task runs without it', async () => {
  const { pool, begun, ends } = await started();
  const work = [pool.run('a', { key: 1 }), pool.map(['b'], { key: () => 1 })].map((each) =>
    each.catch((error) => error),
  );
  ends.keys?.fail('no network');
  for (const error of [...(await Promise.all(work)), await pool.run('c').catch((error) => error)]) {
    expect(error).toBeInstanceOf(RearguardError);
    expect(error).toMatchObject({ message: expect.stringContaining('could not be loaded'), cause: 'no network' });
  }
  expect((await firstValueFrom(pool.status$)).phase).toBe('failed');
  await pool.close();
  expect(begun).toEqual(['first']);
});

test('add-ons that arrive in another order work together', async () => {
  const worker = inlineBatchWorker((tasks: string[]) => tasks.map(() => tasks.join('')));
  const { ends } = network();
  const queued: unknown[] = [];
  const options = { worker, size: 1, window: { size: 2 }, key: (task: string) => task };
  const policies = [() => ({ queued: ({ value }: { value: unknown }) => queued.push(value) })];
  const results = lastValueFrom(workerPool({ ...options, policies, scheduler: [...'aab'] }).pipe(toArray()));
  for (const name of ['keys', 'policies', 'windows']) ends[name]?.arrive();
  expect(await results).toEqual(['ab', 'ab', 'a']);
  expect(queued).toEqual([...'aab']);
});

test.each(['keys', 'windows', 'policies'] as const)('a page loads %s once, and then has it at once', async (name) => {
  const loading = LAZY[name]();
  expect(loading).toBeInstanceOf(Promise);
  expect(await loading).toBe(ADDONS[name]());
  expect(LAZY[name]()).toBe(ADDONS[name]());
});

test.each(['terminate', 'cancel', 'abort'])('an add-on that never arrives does not hold up: %s', async (how) => {
  const { pool, begun } = await started();
  const abort = new AbortController();
  const { signal } = abort;
  const work = Promise.allSettled([pool.run('a', { key: 1, signal }), pool.map(['b'], { key: () => 1, signal })]);
  if (how === 'abort') abort.abort();
  else await (how === 'cancel' ? pool.close({ waiting: 'cancel' }) : pool.terminate());
  expect(await work).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
  await pool.terminate();
  expect(begun).toEqual(['first']);
});

test('a stream takes as many tasks as it would with its add-on, so a close finishes them', async () => {
  const { pool, ends } = await started({ queueCapacity: 3 });
  const endless = counted(Number.POSITIVE_INFINITY);
  const short = pool.map(['a', 'b'], { key: () => 1 });
  const long = withoutStall(() => pool.map(endless as never, { key: () => 1 })).catch(() => undefined);
  const closed = pool.close();
  ends.keys?.arrive();
  expect(await short).toEqual(['A', 'B']);
  await Promise.all([long, closed]);
  expect(endless.pulled).toBe(4);
});
