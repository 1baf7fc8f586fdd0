import { createPool, TaskError } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Solve } from 'rearguard/worker';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { encodeError } from '../../src/base/protocol/errors.js';
import type { TasksFrame } from '../../src/base/protocol/frames.js';
import { markAborted, RevocableTasks, runningLeases, tagOf } from '../../src/base/protocol/leases.js';
import { createSharedBuffer, ThreadMemory } from '../../src/base/protocol/shared-memory.js';
import type { TaskContext } from '../../src/base/protocol/solver-types.js';
import { MicrotaskGate } from '../../src/solver/thread-env.js';
import { finish, wait } from '../support/fake-time.js';
import { solveAll } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { abort, gate, ManualSolverRuntime, settled, stopNow, tasks } from './manual-solver-runtime.js';

describe('the task runner', () => {
  describe('the lease block', () => {
    it("records when each task began, by the pool's clock", () => {
      const seen: unknown[] = [];
      const worker = new ManualSolverRuntime(
        () => {
          seen.push(runningLeases(worker.block));
          worker.now += 4;
        },
        { clockOrigin: 1_500, workerInit: { clockOrigin: 1_000 } },
      ).start();
      worker.now = 20;
      worker.receive(tasks(0, 'a', 'b'));
      expect(seen).toEqual([[{ tag: tagOf(0), since: 520 }], [{ tag: tagOf(1), since: 524 }]]);
    });

    it('does not attribute the synchronous part of an async task to the next task', () => {
      const worker = new ManualSolverRuntime(
        () => {
          worker.now += 4;
          return gate().promise;
        },
        { concurrency: 2 },
      ).start();
      worker.receive(tasks(0, 'a', 'b'));
      expect(runningLeases(worker.block)?.map(({ since }) => since)).toEqual([0, 4]);
    });

    it('is empty once the tasks have ended, failed ones too', async () => {
      const worker = new ManualSolverRuntime((task: string) => {
        if (task === 'bad') throw new Error('no');
        return Promise.resolve(task);
      }).start();
      worker.receive(tasks(0, 'bad', 'good'));
      await settled();
      expect(worker.words).toEqual(['ready', '0!', '1=good']);
      expect(runningLeases(worker.block)).toEqual([]);
    });
  });

  describe('context.aborted', () => {
    it('becomes true inside a blocking loop, through shared memory alone', () => {
      let rounds = 0;
      const worker = new ManualSolverRuntime((_: string, context: TaskContext) => {
        while (!context.aborted) if (++rounds === 3) markAborted(worker.block, [0]);
        return `after ${rounds}`;
      }).start();
      worker.receive(tasks(0, 'loop'));
      expect(worker.words).toEqual(['ready', '0=after 3']);
    });

    it('stays false for the task that follows a cancelled one in the same slot', () => {
      const seen: boolean[] = [];
      const worker = new ManualSolverRuntime((_: string, context: TaskContext) => {
        seen.push(context.aborted);
        markAborted(worker.block, [0]);
        seen.push(context.aborted);
      }).start();
      worker.receive(tasks(0, 'called off', 'next'));
      expect(seen).toEqual([false, true, false, false]);
    });

    it('is set with the signal by a frame if there is no shared memory', async () => {
      const contexts: TaskContext[] = [];
      const worker = new ManualSolverRuntime(
        (_: string, context: TaskContext) => {
          contexts.push(context);
          return new Promise((_, reject) => {
            context.signal.addEventListener('abort', () => reject(context.signal.reason));
          });
        },
        { workerInit: { block: undefined } },
      ).start();
      worker.receive(tasks(0, 'a'));
      expect(contexts[0]?.aborted).toBe(false);
      worker.receive(abort(0));
      expect(contexts[0]).toMatchObject({ aborted: true, signal: { aborted: true, reason: 'given up' } });
      await settled();
      expect(worker.words).toEqual(['ready', '0!']);
    });
  });

  describe('a cancelled lease', () => {
    const async = () => {
      const gates = Array.from({ length: 6 }, gate);
      const begun: number[] = [];
      const worker = new ManualSolverRuntime((at: number) => {
        begun.push(at);
        return gates[at]?.promise;
      }).start();
      return { gates, begun, worker };
    };

    it('that is still queued is answered once, in order, and never started', async () => {
      const { gates, begun, worker } = async();
      worker.receive(tasks(0, 0, 1), tasks(2, 2), abort(1, 1, 2));
      gates[0]?.open('done');
      await settled();
      expect(begun).toEqual([0]);
      expect(worker.words.slice(1)).toEqual(['0=done', '1!', '2!']);
    });

    it('leaks nothing if it has already ended or has not arrived yet', async () => {
      const { gates, begun, worker } = async();
      worker.receive(tasks(0, 0, 1));
      gates[0]?.open('first');
      await settled();
      // Lease 0 has already ended and lease 2 has not arrived. An abort of either must not affect later tasks.
      worker.receive(abort(0, 2));
      gates[1]?.open('second');
      await settled();
      worker.receive(tasks(2, 2));
      gates[2]?.open('third');
      await settled();
      expect(begun).toEqual([0, 1, 2]);
      expect(worker.words.filter((word) => word.includes('!'))).toEqual([]);
      expect(abortedIn(worker)).toBe(0);
    });

    it('is discarded as soon as it is answered, even while others still run', async () => {
      const { gates, worker } = async();
      worker.receive(tasks(0, 0, 1, 2), abort(1));
      expect(abortedIn(worker)).toBe(1);
      gates[0]?.open();
      await settled();
      worker.turn();
      expect(worker.words.slice(1)).toEqual(['0=undefined', '1!']);
      expect(abortedIn(worker)).toBe(0);
    });

    it('is answered like all the others when a stop cancels them', async () => {
      const { begun, worker, gates } = async();
      worker.receive(tasks(0, 0, 1), tasks(2, 2), stopNow);
      gates[0]?.open('done');
      await settled();
      expect(begun).toEqual([0]);
      expect(worker.words.slice(1)).toEqual(['0=done', '1!', '2!', 'stopped']);
      expect(abortedIn(worker)).toBe(0);
    });
  });

  describe('the heap', () => {
    const measured = (reportsMemory: boolean) => {
      let asked = 0;
      const worker = new ManualSolverRuntime(() => undefined, {
        workerInit: { reportsMemory },
        memory: () => ({ heapMb: 40 + asked++ }),
      }).start();
      [0, 50, 99, 100, 150, 200].forEach((now, at) => {
        worker.now = now;
        worker.receive(tasks(at, at));
      });
      return { asked, notified: worker.outcomes.map(({ memory }) => memory?.heapMb) };
    };

    it('is measured at the start, then reported with outcomes at most every 100 ms', () => {
      expect(measured(true)).toEqual({ asked: 4, notified: [41, undefined, undefined, 42, undefined, 43] });
    });

    it('is not measured unless requested', () => {
      expect(measured(false)).toEqual({ asked: 0, notified: new Array(6).fill(undefined) });
    });

    it('is reported even if a result cannot be cloned', () => {
      const worker = new ManualSolverRuntime((task: string) => (task === 'bad' ? () => undefined : task), {
        workerInit: { reportsMemory: true },
        memory: () => ({ heapMb: 40 }),
      }).start();
      worker.receive(tasks(0, 'good', 'bad'));
      expect(worker.words.slice(1)).toEqual(['0=good', '1!']);
      expect(worker.outcomes.map(({ memory }) => memory?.heapMb)).toEqual([40]);
    });
  });

  /** Returns the number of remembered aborts. A leaked entry has no other visible effect until there are millions. */
  function abortedIn(worker: ManualSolverRuntime): number {
    const { runtime } = worker as unknown as { runtime: { runner: { aborted: Map<number, unknown> } } };
    return runtime.runner.aborted.size;
  }

  /** A worker that shares memory with the test, which acts as its link. */
  function sharing(solve: Solve<never, unknown>) {
    const shared = createSharedBuffer() as SharedArrayBuffer;
    const memory = new ThreadMemory(shared);
    const revocable = new RevocableTasks(memory);
    const worker = new ManualSolverRuntime(solve, { workerInit: { shared } }).start();
    const send = (...frames: TasksFrame[]): void => {
      for (const { first, values, isTransferred } of frames) if (!isTransferred) revocable.add(first, values.length);
      worker.receive(...frames);
    };
    return { worker, revocable, send, collect: () => worker.reader.collect(memory, true) };
  }

  describe('reclaimable tasks', () => {
    it('include all tasks behind an awaiting task, however short the earlier ones were', async () => {
      const gates = Array.from({ length: 8 }, () => gate());
      const { revocable, send } = sharing((at: number) => gates[at]?.promise);
      send(tasks(0, 0, 1, 2, 3, 4, 5, 6, 7));
      for (let at = 0; at < 5; at++) {
        gates[at]?.open(at);
        await settled();
      }
      expect(revocable.revoke(100)).toEqual([7, 6]);
    });

    it('include all tasks behind a blocking task, however short the earlier ones were', () => {
      const { worker, revocable, send } = sharing((at: number) => (at === 3 ? revocable.revoke(100) : at));
      send(tasks(0, 0, 1, 2, 3, 4, 5, 6));
      expect(worker.words.slice(1)).toEqual(['returned', '0=0', '1=1', '2=2', '3=6,5,4']);
      expect(runningLeases(worker.block)).toEqual([]);
    });

    it('exclude a transferred task, even in the middle of a batch', async () => {
      const first = gate();
      const { worker, revocable, send } = sharing((task: string) => (task === 'a' ? first.promise : task));
      send(tasks(0, 'a', 'b'), { ...tasks(2, 'moved'), isTransferred: true }, tasks(3, 'd'));
      expect(revocable.revoke(100)).toEqual([3, 1]);
      first.open('A');
      await settled();
      expect(worker.words.filter((word) => word.includes('='))).toEqual(['0=A', '2=moved']);
    });
  });

  it('a task that blocks does not hide the results before it from the link', () => {
    const seen: unknown[] = [];
    const { worker, send, collect } = sharing((task: string) => {
      if (task === 'long') seen.push(...collect());
      return task;
    });
    send(tasks(0, 'a', 'b', 'long'));
    expect(seen).toMatchObject([{ leases: 0, values: ['a', 'b'] }]);
    expect(worker.words.slice(1)).toEqual(['2=long']);
  });

  it.each([
    [{ abortTimeoutMs: 100, shared: createSharedBuffer() }, [24, 6]],
    [{ abortTimeoutMs: 99, shared: createSharedBuffer() }, [6, 6, 6, 6, 6]],
    [{ abortTimeoutMs: 100, shared: undefined }, [6, 6, 6, 6, 6]],
  ])(
    'frames are read every 5 ms, and outcomes are delayed by up to 20 ms if the pool allows it (%#)',
    (workerInit, sizes) => {
      const worker: ManualSolverRuntime = new ManualSolverRuntime(() => worker.now++, { workerInit }).start();
      worker.receive(tasks(0, ...Array(30).keys()));
      const turns = [worker.now];
      while (worker.now < 30) {
        worker.turn();
        turns.push(worker.now);
      }
      expect(turns).toEqual([6, 12, 18, 24, 30]);
      expect(worker.outcomes.map(({ values }) => values.length)).toEqual(sizes);
    },
  );

  it('a task that could not be sent fails in order, and is not started', async () => {
    const first = gate();
    const worker = new ManualSolverRuntime(() => first.promise).start();
    worker.receive(tasks(0, 'a'), { ...tasks(1, undefined), sendError: encodeError(new Error('no clone')) });
    first.open('A');
    await settled();
    expect(worker.words.slice(1)).toEqual(['0=A', '1!']);
    expect(worker.outcomes[0]?.values[1]).toMatchObject([{ message: 'no clone' }]);
  });

  describe('the microtask gate', () => {
    it('starts no task before the result of an async task is recorded', async () => {
      const reused = [''];
      const solve = async (task: string) => reused.fill(task);
      const worker = new ManualSolverRuntime(solve, { concurrency: 3, gate: new MicrotaskGate(setImmediate) }).start();
      worker.receive(tasks(0, 'a', 'b', 'c'));
      for (let turn = 0; turn < 3; turn++) await settled();
      expect(worker.words.slice(1)).toEqual(['0=a', '1=b', '2=c']);
    });

    it('opens once, resumes each waiter once, and defers a waiter that closes it again', () => {
      const openings: (() => void)[] = [];
      const closing = new MicrotaskGate((open) => openings.push(open));
      const wasClosed: boolean[] = [];
      const wait = (): void => {
        closing.close();
        closing.whenOpen(resume);
      };
      const resume = (): void => void (wasClosed.push(closing.isClosed) === 1 && wait());
      wait();
      wait();
      openings[0]?.();
      expect([wasClosed, openings.length]).toEqual([[false], 2]);
      openings[1]?.();
      expect(wasClosed).toEqual([false, false]);
    });
  });
});

describe('progress', () => {
  beforeEach(() => void vi.useFakeTimers({ now: 0 }));
  afterEach(() => void vi.useRealTimers());

  const BURST = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
  const flood = (reportProgress: (value: unknown) => void): void => {
    for (let i = 0; i <= 999; i++) reportProgress(i);
  };

  /** Returns the reports of a call, followed by its result or error. */
  async function seenOf(solve: Solve<number, unknown>, timeout?: number): Promise<unknown[]> {
    const pool = createPool(inlineWorker(solve), { size: 1 });
    const seen: unknown[] = [];
    const note = (value: unknown) => seen.push(value);
    await finish(pool.run(0, { onProgress: note, timeout }).then(note, note), pool.close());
    return seen;
  }

  it('a hot loop sends a few reports, and the last one before the result', async () => {
    expect(await seenOf((_task, { reportProgress }) => flood(reportProgress))).toEqual([...BURST, 999, undefined]);
  });

  it('sends the last report before an error', async () => {
    const seen = await seenOf((_task, { reportProgress }) => {
      flood(reportProgress);
      throw new Error('no');
    });
    expect(seen).toEqual([...BURST, 999, expect.any(TaskError)]);
  });

  it('sends a throttled report while the task awaits, and none after its timeout', async () => {
    const seen = await seenOf(async (_task, { reportProgress }) => {
      flood(reportProgress);
      await wait(200);
      reportProgress('late');
    }, 100);
    expect(seen).toMatchObject([...BURST, 999, { name: 'TaskTimeoutError' }]);
  });

  it.each([false, true])('a report that cannot be cloned fails its task (throttled: %s)', async (waits) => {
    const seen = await seenOf(async (_task, { reportProgress }) => {
      if (waits) flood(reportProgress);
      reportProgress(() => 1);
      await wait(200);
    });
    expect(seen.at(-1)).toMatchObject({ cause: { name: 'DataCloneError' } });
  });

  it('a stream gets the last report of each tiny task, with the task', async () => {
    useBatchesOf(10);
    const pool = createPool(
      inlineWorker((_task: number, { reportProgress }) => flood(reportProgress)),
      { size: 1 },
    );
    const last: unknown[] = [];
    await finish(
      solveAll(pool, BURST, {
        onProgress: (value, task) => {
          last[task] = value;
        },
      }),
    );
    expect(last).toEqual(BURST.map(() => 999));
    await finish(pool.close());
  });

  it('an error from onProgress ends its call or stream, and aborts the task', async () => {
    const signals: AbortSignal[] = [];
    const pool = createPool(
      inlineWorker((_task: number, { reportProgress, signal }) => {
        signals.push(signal);
        reportProgress(1);
        return wait(100);
      }),
    );
    const onProgress = () => {
      throw 'no';
    };
    expect(await finish(pool.run(0, { onProgress }), solveAll(pool, [0], { onProgress }))).toEqual(['no', 'no']);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
    await finish(pool.close());
  });
});

describe('progress on real workers', () => {
  it.each(['thread', 'process'] as const)(
    'a synchronous loop reports throttled progress from a %s',
    async (isolation) => {
      const pool = createPool(new URL('../fixtures/progress.worker.mjs', import.meta.url), { size: 1, isolation });
      const abort = new AbortController();
      let reports = 0;
      const onProgress = (step: number) => step > reports++ && abort.abort('a step was left out');
      await expect(pool.run(0, { onProgress, signal: abort.signal })).rejects.toBe('a step was left out');
      await pool.close();
    },
  );
});
