// What the calls of `mapAsync` keep in memory while they wait.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { type MapAsyncContext, type MapAsyncOptions, mapAsync, RetryAfterError } from 'rearguard';
import { lastValueFrom, map, NEVER, of, range, timer } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

const offline = () => new Error('the client is offline');

it.each<[string, MapAsyncOptions, () => Error]>([
  ['a delay', { retry: { delay: 0 } }, offline],
  ['a notifier', { retry: { delay: () => timer(0) } }, offline],
  ['a notifier that answers at once', { retry: { delay: (error) => of(error) } }, offline],
  ['a RetryAfterError', {}, () => new RetryAfterError(0)],
])('keeps no more errors than its history has, with %s', async (_, options, createError) => {
  // An error holds the functions in its stack. Test runners and error trackers raise their number.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = Infinity;
  onTestFinished(() => {
    Error.stackTraceLimit = stackTraceLimit;
  });
  const errors: WeakRef<Error>[] = [];
  function countKeptErrors(_value: unknown, { attempt }: MapAsyncContext): number {
    if (attempt > 250) {
      collectGarbage();
      return errors.filter((error) => error.deref()).length;
    }
    const error = createError();
    errors.push(new WeakRef(error));
    throw error;
  }
  // The history has 100 entries, and the engine may hold on to a few more.
  expect(await lastValueFrom(of('row').pipe(mapAsync(countKeptErrors, options)))).toBeLessThan(120);
});

it.each([
  ['a promise', async () => 'hash'],
  ['an Observable', () => of('hash')],
])('lets go of a value whose result, from %s, waits for its turn', async (_, hash) => {
  const files: WeakRef<object>[] = [];
  function read(): object {
    const file = {};
    files.push(new WeakRef(file));
    return file;
  }
  const hashing = mapAsync<object, string>((_file, { index }) => (index === 0 ? NEVER : hash()), {
    concurrency: 20,
    ordered: true,
  });
  const subscription = range(20).pipe(map(read), hashing).subscribe();
  await nextTurn();
  collectGarbage();
  expect(files.filter((file) => file.deref()).length).toBeLessThan(5);
  subscription.unsubscribe();
});
