// The diagrams that only doc comments show.
import { join } from 'node:path';
import { createPool, drainOnSignals, fromThread, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler, RetryAfterError } from 'rearguard/worker';
import { concat, delay, type Observable, throwError } from 'rxjs';
import { onTestFinished } from 'vitest';
import { fileJournal } from '../../../src/addons/journal/file-journal.js';
import { folder, saving } from '../../support/journaled.js';
import { FRAME_MS, letters, type MarbleRecorder, pulled } from './recorder.js';

const ONE = { size: 1 };

const at = (frame: number, act: () => unknown): void => void setTimeout(act, frame * FRAME_MS);

/** Its row shows the error. */
const watch = (stream$: Observable<unknown>) => stream$.subscribe({ error: () => undefined });

/** Adds a row of bars, and returns a solver that takes the given number of frames. */
function solverIn(recorder: MarbleRecorder, label: string, frames: number) {
  const row = recorder.bars(label);
  return (task: string, context?: { readonly signal: AbortSignal }): Promise<string> => {
    row(task);
    return new Promise((resolve) => {
      const end = (symbol: string): void => {
        clearTimeout(timer);
        context?.signal.removeEventListener('abort', abort);
        row(symbol);
        resolve(task.toUpperCase());
      };
      const abort = (): void => end('!');
      const timer = setTimeout(end, frames * FRAME_MS, '.');
      context?.signal.addEventListener('abort', abort);
    });
  };
}

function withHooks(recorder: MarbleRecorder, title: string, afterTeardown: () => void): Promise<string> {
  const scheduler = recorder.show('scheduler', letters('ab', 2));
  const setup = solverIn(recorder, 'setup', 3);
  const solve = solverIn(recorder, 'solve', 3);
  const teardown = solverIn(recorder, 'teardown', 3);
  const worker = inlineWorker(solve, { setup: () => setup('s'), teardown: () => teardown('t').then(afterTeardown) });
  watch(recorder.show('pool$', workerPool({ scheduler, worker, ...ONE })));
  return recorder.develop(title, 24);
}

/** The second frame of a worker is its first response. */
function withCrash(recorder: MarbleRecorder, title: string, only: number | undefined): Promise<string> {
  const scheduler = recorder.show('scheduler', letters('a', 1));
  const faults = [{ worker: only, direction: 'from-worker', frame: 2, do: 'crash' }] as const;
  let attempts = 0;
  const worker = recorder.workers(2, { a: 5 }, () => only === undefined || ++attempts === 1, { faults });
  watch(recorder.show('pool$', workerPool({ scheduler, worker, ...ONE, maxCrashes: 2 })));
  return recorder.develop(title, 40);
}

export const referenceDiagrams: Record<string, (recorder: MarbleRecorder) => Promise<string>> = {
  'solve-with': (recorder) => {
    const source$ = recorder.show('source$', letters('abcd', 2));
    const worker = recorder.workers(2, { a: 5, b: 2, c: 4, d: 4 });
    watch(recorder.show('solveWith', source$.pipe(solveWith(worker, { size: 2 }))));
    return recorder.develop('solveWith: each value is solved by a worker', 16);
  },

  'open-pool': (recorder) => {
    const run = recorder.marbles('run()');
    const close = recorder.marbles('close()');
    const pool = createPool(recorder.workers(2, { a: 5, b: 2, c: 4 }), { size: 2 });
    const result = recorder.marbles('results');
    for (const [task, frame] of Object.entries({ a: 0, b: 1, c: 10 })) {
      at(frame, () => {
        run(task);
        return pool.run(task).then(result);
      });
    }
    at(12, () => {
      close('!');
      return pool.close().then(() => result('|'));
    });
    return recorder.develop('The workers stay until close()', 20);
  },

  hooks: (recorder) => withHooks(recorder, 'Worker lifecycle', () => undefined),

  'teardown-error': (recorder) =>
    withHooks(recorder, 'teardown throws, after all results', () => {
      throw new Error('no teardown');
    }),

  solvers: (recorder) => {
    const hashes = recorder.marbles('hash jobs');
    const counts = recorder.marbles('count jobs');
    const solve = solverIn(recorder, 'worker 1', 3);
    const pool = createPool(inlineWorker({ hash: solve, count: solve }), ONE);
    const result = recorder.marbles('results');
    for (const [frame, task] of [...'abcxy'].entries()) {
      at(frame, () => {
        (task < 'x' ? hashes : counts)(task);
        return pool
          .solver(task < 'x' ? 'hash' : 'count')
          .run(task)
          .then(result);
      });
    }
    return recorder.develop('Two solvers take turns in one worker', 20);
  },

  'from-thread': (recorder) => {
    const scheduler = fromThread(exposeScheduler(pulled('abcde', recorder.marbles('its thread'))));
    const worker = recorder.workers(1, { a: 3, b: 3, c: 3, d: 3, e: 3 });
    watch(recorder.show('pool$', workerPool({ scheduler, worker, ...ONE, queueCapacity: 1 })));
    return recorder.develop('The thread produces tasks on demand', 24);
  },

  signal: (recorder) => {
    const scheduler = pulled('abcdefgh', recorder.marbles('scheduler'));
    const signal = recorder.marbles('signal');
    const worker = recorder.workers(1, { a: 4, b: 6 });
    const cancelledTasks = recorder.marbles('cancelledTasks');
    const pool$ = workerPool({
      scheduler,
      worker,
      ...ONE,
      queueCapacity: 1,
      onInterrupted: (reason) => (reason.cancelledTasks as string[]).forEach(cancelledTasks),
    });
    // The test runner has its own handlers for the usual signals.
    drainOnSignals(pool$, { signals: ['SIGHUP'] });
    onTestFinished(() => {
      process.exitCode = undefined;
    });
    recorder.show('pool$', pool$).subscribe();
    at(6, () => {
      signal('!');
      process.emit('SIGHUP', 'SIGHUP');
    });
    return recorder.develop('A signal: b finishes, c is cancelled', 20);
  },

  'retry-after': (recorder) => {
    const scheduler = recorder.show('scheduler', letters('ab', 4));
    const row = recorder.bars('worker 1');
    let calls = 0;
    const worker = inlineWorker(async (task: string) => {
      row(task);
      await new Promise<void>((resolve) => at(2, resolve));
      row(++calls === 1 ? '!' : '.');
      if (calls === 1) throw new RetryAfterError(6 * FRAME_MS);
      return task.toUpperCase();
    });
    watch(recorder.show('pool$', workerPool({ scheduler, worker, ...ONE })));
    return recorder.develop('a backs off for 6 frames, and b waits too', 20);
  },

  journal: (recorder) => {
    const path = join(folder(), 'job.journal');
    const journal = fileJournal(path, { id: String, replay: 'none' });
    const worker = recorder.workers(1, { a: 3, b: 3, c: 3, d: 3 });
    const job$ = () => workerPool({ scheduler: [...'abcd'], worker, ...ONE, journal }).pipe(saving());
    const first = watch(recorder.show('first run', job$()));
    const second$ = recorder.show('second run', job$());
    at(8, () => first.unsubscribe());
    at(11, () => watch(second$));
    return recorder.develop('The second run resumes the first', 24);
  },

  'crash-fault': (recorder) => withCrash(recorder, 'faults: worker 1 crashes, and a runs again', 1),

  'worker-lost': (recorder) => withCrash(recorder, 'maxCrashes 2: a crashes two workers', undefined),

  'task-error': (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abc', 3));
    const worker = recorder.workers(2, { a: 2, b: 6, c: 9 }, (task) => task === 'b');
    watch(recorder.show('pool$', workerPool({ scheduler, worker, size: 2 })));
    return recorder.develop('b throws: the run ends, and c is aborted', 20);
  },

  'source-error': (recorder) => {
    const failing$ = concat(
      letters('ab', 2).pipe(delay(0)),
      throwError(() => new Error('no more')),
    );
    const scheduler = recorder.show('scheduler', failing$);
    const worker = recorder.workers(1, { a: 4, b: 4 });
    watch(recorder.show('pool$', workerPool({ scheduler, worker, ...ONE })));
    return recorder.develop('The error comes after the results', 20);
  },

  'overflow-error': (recorder) => {
    const scheduler = recorder.show('scheduler', letters('abcdef', 1));
    const worker = recorder.workers(1, { a: 5, b: 5, c: 5 });
    watch(
      recorder.show(
        'pool$',
        workerPool({ scheduler: pullFrom(scheduler, { overflow: { limit: 1 } }), worker, ...ONE, queueCapacity: 1 }),
      ),
    );
    return recorder.develop('overflow: limit 1, and d is one too many', 24);
  },

  'queue-full': (recorder) => {
    const tasks$ = recorder.show('run()', letters('abcd', 2));
    const pool = createPool(recorder.workers(1, { a: 5, b: 4, d: 4 }), { ...ONE, maxQueue: 1 });
    const rejected = recorder.marbles('rejected');
    const result = recorder.marbles('results');
    tasks$.subscribe((task) => void pool.run(task).then(result, () => rejected(task)));
    return recorder.develop('maxQueue 1: c is rejected', 20);
  },
};
