import { fileURLToPath } from 'node:url';
import { createPool, fromDemand, mapAsync, pullFrom, type Scheduler, solveWith, workerPool } from 'rearguard';
import { concatMap, delay, filter, from, take, tap } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { drawMarbles } from '../../../scripts/draw-marbles.mjs';
import { Film, FRAME_MS, letters, pulled, type Script } from './marbles/recorder.js';
import { referenceDiagrams } from './marbles/reference-diagrams.js';
import { filesIn, PAGES, read, root } from './pages.js';

beforeEach(() => {
  vi.useFakeTimers({
    toFake: [
      'setTimeout',
      'clearTimeout',
      'setInterval',
      'clearInterval',
      'setImmediate',
      'clearImmediate',
      'Date',
      'performance',
    ],
  });
});
afterEach(() => {
  vi.useRealTimers();
});

const DIAGRAMS = 'docs/marbles';

/**
 * Runs the scenario of each diagram. `npm run test:e2e -- --project docs --update` regenerates the text and the image.
 */
const diagrams: Record<string, (film: Film) => Promise<string>> = {
  ...referenceDiagrams,

  'worker-pool': (film) => {
    const scheduler = film.show('scheduler', letters('abcd', 2));
    const worker = film.workers(2, { a: 5, b: 2, c: 4, d: 2 });
    film.show('pool$', workerPool({ scheduler, worker, size: 2 })).subscribe();
    return film.develop('Results are emitted as tasks finish', 14);
  },

  backpressure: (film) => {
    const scheduler = pulled('abcdef', film.marbles('scheduler'));
    const worker = film.workers(1, { a: 4, b: 4, c: 4, d: 4, e: 4, f: 4 });
    film.show('pool$', workerPool({ scheduler, worker, size: 1, queueCapacity: 1 })).subscribe();
    return film.develop('Tasks are read only when there is capacity', 28);
  },

  solve: (film) => {
    const one$ = film.show('tasks', letters('abc', 1));
    const other$ = film.show('other tasks', letters('xy', 1).pipe(delay(1 * FRAME_MS)));
    const worker = film.workers(2, { a: 4, b: 4, c: 4, x: 4, y: 4 });
    const pool = createPool(worker, { size: 2 });
    film.show('results', one$.pipe(solveWith(pool))).subscribe();
    film.show('other results', other$.pipe(solveWith(pool))).subscribe();
    return film.develop('Two streams share one pool', 20);
  },

  ordered: (film) => {
    const scheduler = film.show('scheduler', letters('abcd', 2));
    const worker = film.workers(2, { a: 7, b: 2, c: 2, d: 4 });
    film.show('pool$', workerPool({ scheduler, worker, size: 2, ordered: true })).subscribe();
    return film.develop('ordered: in the order of their tasks', 16);
  },

  retry: (film) => {
    const scheduler = film.show('scheduler', letters('abc', 2));
    const worker = film.workers(1, { a: 2, b: 2, c: 3 }, (task, attempt) => task === 'b' && attempt < 3);
    const retry = { count: 2, delay: (_error: unknown, attempt: number) => 3 * attempt * FRAME_MS };
    film.show('pool$', workerPool({ scheduler, worker, size: 1, retry })).subscribe();
    return film.develop('retry: b fails twice, and waits without a worker', 24);
  },

  'dead-letters': (film) => {
    const scheduler = film.show('scheduler', letters('abc', 2));
    const worker = film.workers(1, { a: 2, b: 3, c: 3 }, (task) => task === 'b');
    const toDeadLetters = film.marbles('deadLetters');
    const deadLetters = { next: ({ task }: { task: string }) => toDeadLetters(task) };
    film.show('pool$', workerPool({ scheduler, worker, size: 1, deadLetters })).subscribe();
    return film.develop('deadLetters: the stream continues', 24);
  },

  timeout: (film) => {
    const scheduler = film.show('scheduler', letters('abc', 2));
    const worker = film.workers(1, { a: 2, b: 99, c: 3 });
    const letter = film.marbles('deadLetters');
    const options = { timeout: 5 * FRAME_MS, deadLetters: { next: ({ task }: { task: string }) => letter(task) } };
    film.show('pool$', workerPool({ scheduler, worker, size: 1, ...options })).subscribe();
    return film.develop('timeout: b is aborted', 24);
  },

  drain: (film) => {
    const scheduler = film.marbles('scheduler');
    const call = film.marbles('drain()');
    const worker = film.workers(2, { a: 5, b: 4, c: 6, d: 5, e: 5, f: 5, g: 5 });
    const pool$ = workerPool({
      scheduler: pulled('abcdefghij', scheduler),
      worker,
      size: 2,
      queueCapacity: 1,
    });
    film.show('pool$', pool$).subscribe();
    setTimeout(() => {
      call('!');
      pool$.drain();
    }, 7 * FRAME_MS);
    return film.develop('drain(): accepted tasks finish', 24);
  },

  cancel: (film) => {
    const scheduler = film.marbles('scheduler');
    const call = film.marbles('unsubscribe()');
    const worker = film.workers(2, { a: 5, b: 4, c: 6, d: 5, e: 5, f: 5, g: 5 });
    const pool$ = workerPool({
      scheduler: pulled('abcdefghij', scheduler),
      worker,
      size: 2,
      queueCapacity: 1,
    });
    const subscription = film.show('pool$', pool$).subscribe();
    setTimeout(() => {
      call('!');
      subscription.unsubscribe();
    }, 7 * FRAME_MS);
    return film.develop('unsubscribe(): running tasks are aborted', 24);
  },

  overflow: (film) => {
    const scheduler = film.show('scheduler', letters('abcdefgh', 1));
    const worker = film.workers(1, { a: 5, b: 5, c: 5, d: 5, e: 5, f: 5, g: 5, h: 5 });
    const overflow = { strategy: 'drop-oldest', limit: 1 } as const;
    const pool$ = workerPool({
      scheduler: pullFrom(scheduler, { overflow }),
      worker,
      size: 1,
      queueCapacity: 1,
    });
    film.show('pool$', pool$).subscribe();
    return film.develop("overflow: 'drop-oldest', limit 1", 24);
  },

  key: (film) => {
    const scheduler = film.show('scheduler', letters('abxc', 1));
    const worker = film.workers(2, { a: 4, b: 3, c: 2, x: 5 });
    const key = (task: string): string => (task === 'x' ? 'other' : 'same');
    film.show('pool$', workerPool({ scheduler, worker, size: 2, key })).subscribe();
    return film.develop('key: a, b and c one at a time', 24);
  },

  priority: (film) => {
    const scheduler = film.show('scheduler', letters('abxc', 1));
    const worker = film.workers(1, { a: 4, b: 3, c: 3, x: 3 });
    const priority = (task: string): number => (task === 'x' ? 1 : 0);
    film.show('pool$', workerPool({ scheduler, worker, size: 1, priority })).subscribe();
    return film.develop('priority: x overtakes b', 24);
  },

  rate: (film) => {
    const scheduler = film.show('scheduler', letters('abcde', 1));
    const worker = film.workers(2, { a: 2, b: 2, c: 2, d: 2, e: 2 });
    const rate = { limit: 2, interval: 8 * FRAME_MS };
    film.show('pool$', workerPool({ scheduler, worker, size: 2, rate })).subscribe();
    return film.develop('rate: at most 2 starts in any 8 frames', 24);
  },

  'from-demand': (film) => {
    const asked = film.marbles('demand$');
    const given = film.marbles('tasks');
    const worker = film.workers(1, { a: 4, b: 4, c: 4, d: 4, e: 4 });
    const left = [...'abcde'];
    const scheduler: Scheduler<string> = fromDemand((demand$) =>
      demand$.pipe(
        tap((count) => asked(String(count))),
        concatMap((count) => from(left.splice(0, count))),
        take(5),
        tap({ next: given, complete: () => given('|') }),
      ),
    );
    film.show('pool$', workerPool({ scheduler, worker, size: 1, queueCapacity: 2 })).subscribe();
    return film.develop('fromDemand: tasks are emitted on request', 21);
  },

  pause: (film) => {
    const source$ = pullFrom(pulled('abcxdeyfg', film.marbles('pullFrom')));
    const kept$ = film.show('filter', source$.pipe(filter((letter) => letter < 'x')));
    const worker = film.workers(1, { a: 3, b: 3, c: 3, d: 3, e: 3, f: 3, g: 3 });
    const options = { size: 1, queueCapacity: 1 };
    film.show('solveWith', kept$.pipe(solveWith(worker, options))).subscribe();
    return film.develop('A full stage pauses the source, across a filter', 24);
  },

  'map-async': (film) => {
    const source$ = film.show('source', letters('abcd', 1));
    const rows = [film.bars('call 1'), film.bars('call 2')];
    const frames: Script = { a: 6, b: 2, c: 3, d: 5 };
    const call = async (letter: string, { index }: { index: number }): Promise<string> => {
      rows[index % 2]?.(letter);
      await new Promise((resolve) => setTimeout(resolve, (frames[letter] ?? 1) * FRAME_MS));
      rows[index % 2]?.('.');
      return letter.toUpperCase();
    };
    film.show('mapAsync', source$.pipe(mapAsync(call, { concurrency: 2, ordered: true }))).subscribe();
    return film.develop('mapAsync: concurrency 2, ordered', 16);
  },
};

describe.each(Object.entries(diagrams))('the marble diagram %s', (name, shoot) => {
  it('shows what happens, frame by frame', async () => {
    const text = await shoot(new Film());
    await expect(text).toMatchFileSnapshot(fileURLToPath(new URL(`${DIAGRAMS}/${name}.txt`, root)));
    await expect(drawMarbles(text)).toMatchFileSnapshot(fileURLToPath(new URL(`${DIAGRAMS}/${name}.svg`, root)));
  });
});

const comments = filesIn('src', '.ts').flatMap((file) =>
  [...read(file).matchAll(/```marbles\n([\s\S]*?)```/g)].map(([, body]) => ({
    file,
    text: (body as string).replace(/^ *\* ?/gm, ''),
  })),
);

it('every diagram source has an image, and is used somewhere', () => {
  const names = Object.keys(diagrams).sort();
  expect(filesIn(DIAGRAMS, '.txt')).toEqual(names.map((name) => `${DIAGRAMS}/${name}.txt`).sort());
  expect(filesIn(DIAGRAMS, '.svg')).toEqual(names.map((name) => `${DIAGRAMS}/${name}.svg`).sort());
  const shown = PAGES.flatMap((page) =>
    [...read(page).matchAll(/!\[[^\]]+\]\(\S*marbles\/([\w-]+)\.svg\)/g)].map(([, name]) => name),
  );
  const inComments = names.filter((name) => comments.some(({ text }) => text === read(`${DIAGRAMS}/${name}.txt`)));
  expect([...new Set([...shown, ...inComments])].sort()).toEqual(names);
});

it('has diagrams in doc comments', () => {
  expect(comments).not.toEqual([]);
});

it.each(comments)('$file contains an up-to-date diagram', ({ text }) => {
  expect(filesIn(DIAGRAMS, '.txt').map(read)).toContain(text);
});
