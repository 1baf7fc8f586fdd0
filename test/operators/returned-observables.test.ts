// An Observable that a callback returns runs, even if it is promised or comes from another library.
import { join } from 'node:path';
import { type DeadLetter, type MapAsyncOptions, mapAsync, pullFrom, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import {
  concat,
  defer,
  EMPTY,
  ignoreElements,
  map,
  NEVER,
  type Observable,
  type Observer,
  of,
  Subject,
  tap,
  throwError,
  timer,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { folder } from '../support/journaled.js';
import { all } from '../support/pools.js';

/** Has the shape of a Redux store or an XState actor: it can be subscribed to, but its class has no static `from`. */
class Store {
  readonly #values$: Observable<unknown>;

  constructor(values$: Observable<unknown>) {
    this.#values$ = values$;
  }

  '@@observable'() {
    return this;
  }

  subscribe(observer: Observer<unknown>) {
    return this.#values$.subscribe(observer);
  }
}

/** Has the shape of the Observables of zen-observable and xstream. */
class ForeignObservable extends Store {
  static from(values$: Observable<unknown>) {
    return new ForeignObservable(values$);
  }
}

type Form = (values$: Observable<unknown>) => unknown;

const FORMS: [string, Form][] = [
  ['a promised Observable', async (values$) => values$],
  ['a foreign Observable', (values$) => ForeignObservable.from(values$)],
  ['a promised foreign Observable', async (values$) => ForeignObservable.from(values$)],
];
const OPTIONS: [string, MapAsyncOptions][] = [
  ['no options', {}],
  ['retry', { retry: 1 }],
  ['timeout', { timeout: 60_000 }],
];

const job = { scheduler: [1, 2, 3], worker: inlineWorker((n: number) => n), size: 1 };
const failingJob = { ...job, worker: inlineWorker((_: number) => Promise.reject(new Error('bad'))) };
const refused$ = throwError(() => new Error('refused'));
const newJournal = () => fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });

/** Stands in for an HTTP client: a row is sent only when its Observable is subscribed to, and that takes a while. */
function client() {
  const saved: number[] = [];
  const post = (row: number) => timer(100).pipe(map(() => saved.push(row) && -row));
  return { saved, post };
}

describe.each(FORMS)('%s', (_, form) => {
  describe.each(OPTIONS)('with %s', (_, options) => {
    it.each([
      ['mapAsync', mapAsync],
      ['saveWith', saveWith],
    ])('gives all its values to %s, and counts towards concurrency until it completes', (_, operator) =>
      inVirtualTime(async () => {
        const replies = (n: number) => concat(of(n), timer(300 / n).pipe(map(() => -n)));
        const results$ = pullFrom([1, 2, 3]).pipe(operator((n: number) => form(replies(n)), options));
        expect(await all(results$)).toEqual([1, -1, 2, -2, 3, -3]);
      }),
    );

    it('fails the pipeline with its error', () =>
      inVirtualTime(async () => {
        await expect(all(of(1).pipe(mapAsync(() => form(refused$), options)))).rejects.toThrow('refused');
      }));

    it('is unsubscribed from with the pipeline', () =>
      inVirtualTime(async () => {
        const reply$ = new Subject();
        const subscription = of(1)
          .pipe(mapAsync(() => form(reply$), options))
          .subscribe();
        await wait(1);
        expect(reply$.observed).toBe(true);
        subscription.unsubscribe();
        expect(reply$.observed).toBe(false);
      }));

    it('is acknowledged by saveWith only when it completes, and not at its first value', async () => {
      const journal = newJournal();
      const save = (failsAt?: number) => (n: number) => form(concat(of(n), n === failsAt ? refused$ : EMPTY));
      const run = (failsAt?: number) => all(workerPool({ ...job, journal }).pipe(saveWith(save(failsAt), options)));
      await expect(run(2)).rejects.toThrow('refused');
      expect(await run()).toEqual([2, 3]);
      expect(await run()).toEqual([]);
    });
  });

  it('keeps its place in mapAsync with ordered', () =>
    inVirtualTime(async () => {
      const reply = (n: number) => form(timer(300 / n).pipe(map(() => n)));
      expect(await all(of(1, 2, 3).pipe(mapAsync(reply, { concurrency: 3, ordered: true })))).toEqual([1, 2, 3]);
    }));

  it('is retried if it fails before its first value', () =>
    inVirtualTime(async () => {
      const saving = mapAsync((_, { attempt }) => form(attempt < 3 ? refused$ : of(attempt)), { retry: 2 });
      expect(await all(of(1).pipe(saving))).toEqual([3]);
    }));

  it('times out if its first value is late, and is then unsubscribed from', () =>
    inVirtualTime(async () => {
      const reply$ = new Subject();
      const results$ = of(1).pipe(mapAsync(() => form(reply$), { timeout: 100 }));
      await expect(all(results$)).rejects.toMatchObject({ name: 'TaskTimeoutError' });
      expect(reply$.observed).toBe(false);
    }));

  it('does not time out after its first value', () =>
    inVirtualTime(async () => {
      const reply$ = concat(of('sent'), timer(500).pipe(ignoreElements()), of('saved'));
      expect(await all(of(1).pipe(mapAsync(() => form(reply$), { timeout: 100 })))).toEqual(['sent', 'saved']);
    }));

  it.each(['without', 'with'])('gives its last value to processResult, %s a journal', async (mode) => {
    const journal = mode === 'with' ? newJournal() : undefined;
    const results$ = workerPool({ ...job, journal, processResult: (n) => form(of(0, -n)) });
    expect(await all(results$.pipe(saveWith((result) => [result])))).toEqual([[-1], [-2], [-3]]);
  });

  type Post = (row: number) => unknown;
  const postTask =
    (post: Post) =>
    ({ task }: Pick<DeadLetter<number>, 'task'>) =>
      post(task);
  const CALLBACKS: [string, (post: Post) => Observable<unknown>][] = [
    ['processResult', (post) => workerPool({ ...job, processResult: post })],
    ['onOutcome', (post) => workerPool({ ...job, onOutcome: postTask(post) })],
    ['deadLetters of a pool', (post) => workerPool({ ...failingJob, deadLetters: postTask(post) })],
    ['deadLetters of mapAsync', (post) => of(1, 2, 3).pipe(mapAsync(() => refused$, { deadLetters: postTask(post) }))],
  ];

  describe.each(CALLBACKS)('from %s', (_, jobWith) => {
    it('has run when the job completes', () =>
      inVirtualTime(async () => {
        const { saved, post } = client();
        await all(jobWith((row) => form(post(row))));
        expect(saved).toEqual([1, 2, 3]);
      }));

    it('fails the job with its error', () =>
      inVirtualTime(async () => {
        await expect(all(jobWith(() => form(throwError(() => new Error('no space')))))).rejects.toThrow('no space');
      }));
  });
});

describe('a promised Observable that comes too late', () => {
  it.each(OPTIONS)('does not run after the pipeline was unsubscribed from, with %s', (_, options) =>
    inVirtualTime(async () => {
      const subscribed: number[] = [];
      const save = (row: number) => wait(100).then(() => defer(() => of(subscribed.push(row))));
      const subscription = of(1, 2).pipe(mapAsync(save, options)).subscribe();
      await wait(150);
      subscription.unsubscribe();
      await wait(1_000);
      expect(subscribed).toEqual([1]);
    }),
  );

  it('does not run after its attempt has timed out', () =>
    inVirtualTime(async () => {
      const { saved, post } = client();
      const saving = mapAsync((_, { attempt }) => wait(attempt === 1 ? 250 : 0).then(() => post(attempt)), {
        timeout: 200,
        retry: 1,
      });
      expect(await all(of(1).pipe(saving))).toEqual([-2]);
      await wait(1_000);
      expect(saved).toEqual([2]);
    }));
});

describe.each<[string, (values$: Observable<unknown>) => object]>([
  ['an actor', (values$) => new Store(values$)],
  ['a store', (values$) => ({ subscribe: values$.subscribe.bind(values$), '@@observable': () => values$ })],
  ['an object around an Observable', (values$) => ({ values$ })],
])('%s', (_, create) => {
  it.each(OPTIONS)('is a plain result of an async function in mapAsync, with %s', (_, options) =>
    inVirtualTime(async () => {
      const value = create(NEVER);
      const [result] = await all(of(1).pipe(mapAsync(async () => value, options)));
      expect(result).toBe(value);
    }),
  );

  it('is a plain result of processResult', () =>
    inVirtualTime(async () => {
      const value = create(NEVER);
      for (const processResult of [() => value, async () => value]) {
        const [result] = await all(workerPool({ ...job, processResult }));
        expect(result).toBe(value);
      }
    }));

  it('is not subscribed to when onOutcome or deadLetters returns it', () =>
    inVirtualTime(async () => {
      let subscriptions = 0;
      const callback = () => create(EMPTY.pipe(tap({ subscribe: () => subscriptions++ })));
      await all(workerPool({ ...failingJob, onOutcome: callback, deadLetters: callback }));
      await all(of(1).pipe(mapAsync(() => refused$, { deadLetters: callback })));
      expect(subscriptions).toBe(0);
    }));
});
