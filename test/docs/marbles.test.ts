import { fileURLToPath } from 'node:url';
import { batch, createPool, fromDemand, mapAsync, pullFrom, type Scheduler, solveWith, workerPool } from 'rearguard';
import { concatMap, concatWith, delay, filter, from, map, take, tap } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { drawMarbles } from '../../scripts/site/draw-marbles.mjs';
import { FRAME_MS, letters, MarbleRecorder, pulled, type Script } from './marbles/recorder.js';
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

const DIAGRAMS = 'docs/assets/marbles';

/**
 * Runs the scenario of each diagram. `npm run test:e2e -- --project docs --update` regenerates the text and the image.
 */
const diagrams: Record<string, (recorder: MarbleRecorder) => Promise<string>> = {
  ...referenceDiagrams,

  'worker-pool': (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abcd', 2));
    const worker = recorder.workers(2, { a: 5, b: 2, c: 4, d: 2 });
    recorder.show('pool$', workerPool({ scheduler, worker, size: 2 })).subscribe();
    return recorder.develop('Results are emitted as tasks finish', 14);
  },

  backpressure: (recorder) => {
    const scheduler = pulled('abcdef', recorder.marbles('scheduler'));
    const worker = recorder.workers(1, { a: 4, b: 4, c: 4, d: 4, e: 4, f: 4 });
    recorder.show('pool$', workerPool({ scheduler, worker, size: 1, queueCapacity: 1 })).subscribe();
    return recorder.develop('Tasks are read only when there is capacity', 28);
  },

  solve: (recorder) => {
    const one$ = recorder.show('tasks', letters('abc', 1));
    const other$ = recorder.show('other tasks', letters('xy', 1).pipe(delay(1 * FRAME_MS)));
    const worker = recorder.workers(2, { a: 4, b: 4, c: 4, x: 4, y: 4 });
    const pool = createPool(worker, { size: 2 });
    recorder.show('results', one$.pipe(solveWith(pool))).subscribe();
    recorder.show('other results', other$.pipe(solveWith(pool))).subscribe();
    return recorder.develop('Two streams share one pool', 20);
  },

  ordered: (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abcd', 2));
    const worker = recorder.workers(2, { a: 7, b: 2, c: 2, d: 4 });
    recorder.show('pool$', workerPool({ scheduler, worker, size: 2, ordered: true })).subscribe();
    return recorder.develop('ordered: in the order of their tasks', 16);
  },

  retry: (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abc', 2));
    const worker = recorder.workers(1, { a: 2, b: 2, c: 3 }, (task, attempt) => task === 'b' && attempt < 3);
    const retry = { count: 2, delay: (_error: unknown, attempt: number) => 3 * attempt * FRAME_MS };
    recorder.show('pool$', workerPool({ scheduler, worker, size: 1, retry })).subscribe();
    return recorder.develop('retry: b fails twice, and waits without a worker', 24);
  },

  'dead-letters': (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abc', 2));
    const worker = recorder.workers(1, { a: 2, b: 3, c: 3 }, (task) => task === 'b');
    const toDeadLetters = recorder.marbles('deadLetters');
    const deadLetters = { next: ({ task }: { task: string }) => toDeadLetters(task) };
    recorder.show('pool$', workerPool({ scheduler, worker, size: 1, deadLetters })).subscribe();
    return recorder.develop('deadLetters: the job continues', 24);
  },

  timeout: (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abc', 2));
    const worker = recorder.workers(1, { a: 2, b: 99, c: 3 });
    const letter = recorder.marbles('deadLetters');
    const options = { timeout: 5 * FRAME_MS, deadLetters: { next: ({ task }: { task: string }) => letter(task) } };
    recorder.show('pool$', workerPool({ scheduler, worker, size: 1, ...options })).subscribe();
    return recorder.develop('timeout: b is aborted', 24);
  },

  drain: (recorder) => {
    const scheduler = recorder.marbles('scheduler');
    const call = recorder.marbles('drain()');
    const worker = recorder.workers(2, { a: 5, b: 4, c: 6, d: 5, e: 5, f: 5, g: 5 });
    const pool$ = workerPool({
      scheduler: pulled('abcdefghij', scheduler),
      worker,
      size: 2,
      queueCapacity: 1,
    });
    recorder.show('pool$', pool$).subscribe();
    setTimeout(() => {
      call('!');
      pool$.drain();
    }, 7 * FRAME_MS);
    return recorder.develop('drain(): accepted tasks finish', 24);
  },

  overflow: (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abcdefgh', 1));
    const worker = recorder.workers(1, { a: 5, b: 5, c: 5, d: 5, e: 5, f: 5, g: 5, h: 5 });
    const overflow = { strategy: 'drop-oldest', limit: 1 } as const;
    const pool$ = workerPool({
      scheduler: pullFrom(scheduler, { overflow }),
      worker,
      size: 1,
      queueCapacity: 1,
    });
    recorder.show('pool$', pool$).subscribe();
    return recorder.develop("overflow: 'drop-oldest', limit 1", 24);
  },

  key: (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abxc', 1));
    const worker = recorder.workers(2, { a: 4, b: 3, c: 2, x: 5 });
    const key = (task: string): string => (task === 'x' ? 'other' : 'same');
    recorder.show('pool$', workerPool({ scheduler, worker, size: 2, key })).subscribe();
    return recorder.develop('key: a, b and c one at a time', 24);
  },

  priority: (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abxc', 1));
    const worker = recorder.workers(1, { a: 4, b: 3, c: 3, x: 3 });
    const priority = (task: string): number => (task === 'x' ? 1 : 0);
    recorder.show('pool$', workerPool({ scheduler, worker, size: 1, priority })).subscribe();
    return recorder.develop('priority: x overtakes b', 24);
  },

  rate: (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abcde', 1));
    const worker = recorder.workers(2, { a: 2, b: 2, c: 2, d: 2, e: 2 });
    const rate = { limit: 2, interval: 8 * FRAME_MS };
    recorder.show('pool$', workerPool({ scheduler, worker, size: 2, rate })).subscribe();
    return recorder.develop('rate: at most 2 starts in any 8 frames', 24);
  },

  'from-demand': (recorder) => {
    const asked = recorder.marbles('demand$');
    const given = recorder.marbles('tasks');
    const worker = recorder.workers(1, { a: 4, b: 4, c: 4, d: 4, e: 4 });
    const left = [...'abcde'];
    const scheduler: Scheduler<string> = fromDemand((demand$) =>
      demand$.pipe(
        tap((count) => asked(String(count))),
        concatMap((count) => from(left.splice(0, count))),
        take(5),
        tap({ next: given, complete: () => given('|') }),
      ),
    );
    recorder.show('pool$', workerPool({ scheduler, worker, size: 1, queueCapacity: 2 })).subscribe();
    return recorder.develop('fromDemand: tasks are emitted on request', 21);
  },

  pause: (recorder) => {
    const source$ = pullFrom(pulled('abcxdeyfg', recorder.marbles('pullFrom')));
    const kept$ = recorder.show('filter', source$.pipe(filter((letter) => letter < 'x')));
    const worker = recorder.workers(1, { a: 3, b: 3, c: 3, d: 3, e: 3, f: 3, g: 3 });
    const options = { size: 1, queueCapacity: 1 };
    recorder.show('solveWith', kept$.pipe(solveWith(worker, options))).subscribe();
    return recorder.develop('A full stage pauses the source, across a filter', 24);
  },

  'map-async': (recorder) => {
    const source$ = recorder.show('source', letters('abcd', 1));
    const rows = [recorder.bars('call 1'), recorder.bars('call 2')];
    const frames: Script = { a: 6, b: 2, c: 3, d: 5 };
    const call = async (letter: string, { index }: { index: number }): Promise<string> => {
      rows[index % 2]?.(letter);
      await new Promise((resolve) => setTimeout(resolve, (frames[letter] ?? 1) * FRAME_MS));
      rows[index % 2]?.('.');
      return letter.toUpperCase();
    };
    recorder.show('mapAsync', source$.pipe(mapAsync(call, { concurrency: 2, ordered: true }))).subscribe();
    return recorder.develop('mapAsync: concurrency 2, ordered', 16);
  },

  batch: (recorder) => {
    const source$ = recorder.show(
      'source',
      letters('abcd', 2).pipe(concatWith(letters('e', 0).pipe(delay(8 * FRAME_MS)))),
    );
    const sizes$ = source$.pipe(
      batch({ count: 3, time: 5 * FRAME_MS }),
      map(({ length }) => length),
    );
    recorder.show('batch size', sizes$).subscribe();
    return recorder.develop('batch: closed by count, by time and by the end', 16);
  },
};

/** The diagrams that pages embed. Only these have an image in the repository, because the site draws the others. */
const embedded = new Set(
  PAGES.flatMap((page) =>
    [...read(page).matchAll(/!\[[^\]]+\]\(\S*marbles\/([\w-]+)\.svg\)/g)].map(([, name]) => name),
  ),
);

describe.each(Object.entries(diagrams))('the marble diagram %s', (name, shoot) => {
  it('shows what happens, frame by frame', async () => {
    const text = await shoot(new MarbleRecorder());
    await expect(text).toMatchFileSnapshot(fileURLToPath(new URL(`${DIAGRAMS}/${name}.txt`, root)));
    if (!embedded.has(name)) return;
    await expect(drawMarbles(text)).toMatchFileSnapshot(fileURLToPath(new URL(`${DIAGRAMS}/${name}.svg`, root)));
  });
});

const comments = filesIn('src', '.ts').flatMap((file) =>
  [...read(file).matchAll(/```marbles\n([\s\S]*?)```/g)].map(([, body]) => ({
    file,
    text: (body as string).replace(/^ *\* ?/gm, ''),
  })),
);

it('every diagram is used somewhere, and has an image if a page embeds it', () => {
  const names = Object.keys(diagrams).sort();
  expect(filesIn(DIAGRAMS, '.txt')).toEqual(names.map((name) => `${DIAGRAMS}/${name}.txt`).sort());
  expect(filesIn(DIAGRAMS, '.svg')).toEqual([...embedded].map((name) => `${DIAGRAMS}/${name}.svg`).sort());
  const inComments = names.filter((name) => comments.some(({ text }) => text === read(`${DIAGRAMS}/${name}.txt`)));
  expect([...new Set([...embedded, ...inComments])].sort()).toEqual(names);
});

it('has diagrams in doc comments', () => {
  expect(comments).not.toEqual([]);
});

it.each(comments)('$file contains an up-to-date diagram', ({ text }) => {
  expect(filesIn(DIAGRAMS, '.txt').map((file) => read(file))).toContain(text);
});
