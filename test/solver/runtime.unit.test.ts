import { describe, expect, test } from 'vitest';
import { decodeError } from '../../src/base/protocol/errors.js';
import type { TasksFrame } from '../../src/base/protocol/frames.js';
import { runningLeases } from '../../src/base/protocol/leases.js';
import { Backlog } from '../../src/solver/task-runner.js';
import { abort, broadcast, gate, ManualSolverRuntime, settled, stop, stopNow, tasks } from './manual-solver-runtime.js';

describe('the solver runtime', () => {
  /** Creates a worker that records the messages it gets. The test decides when messages in `slow` are received. */
  function listening(...slow: string[]) {
    const log: string[] = [];
    const gates = new Map(slow.map((message) => [message, gate()]));
    const worker = new ManualSolverRuntime(
      (task: string) => {
        log.push(task);
        return task.toUpperCase();
      },
      {
        hooks: {
          setup: () => void log.push('setup'),
          teardown: () => void log.push('teardown'),
          onBroadcast: (message) => {
            log.push(`«${message}`);
            return gates.get(message as string)?.promise.then(() => log.push(`${message}»`));
          },
        },
      },
    );
    const open = async (message: string, error?: unknown) => {
      if (error === undefined) gates.get(message)?.open();
      else gates.get(message)?.fail(error);
      await settled();
    };
    return { worker, log, open };
  }

  describe('broadcasts', () => {
    test('reach the hook in order with the tasks', async () => {
      const { worker, log } = listening();
      worker.start().receive(tasks(0, 'a'), broadcast('1'), broadcast('2'), tasks(1, 'b'));
      expect(log).toEqual(['setup', 'a', '«1', '«2', 'b']);
    });

    test('with an asynchronous hook delay later tasks and broadcasts, preserving order', async () => {
      const { worker, log, open } = listening('1', '2');
      worker.start().receive(broadcast('1'), tasks(0, 'a'), broadcast('2'), tasks(1, 'b'), broadcast('3'));
      await settled();
      expect(log).toEqual(['setup', '«1']);
      await open('1');
      expect(log).toEqual(['setup', '«1', '1»', 'a', '«2']);
      await open('2');
      expect(log).toEqual(['setup', '«1', '1»', 'a', '«2', '2»', 'b', '«3']);
      expect(worker.words).toEqual(['ready', '0=A', '1=B']);
    });

    test('that arrive before setup has finished wait for it, as tasks do', async () => {
      const set = gate();
      const log: string[] = [];
      const worker = new ManualSolverRuntime((task: string) => void log.push(task), {
        hooks: { setup: () => set.promise, onBroadcast: (message) => void log.push(`«${message}`) },
      }).start();
      worker.receive(broadcast('1'), tasks(0, 'a'));
      await settled();
      expect([log, worker.words]).toEqual([[], []]);
      set.open();
      await settled();
      expect(log).toEqual(['«1', 'a']);
      expect(worker.words).toEqual(['ready', '0=undefined']);
    });

    test('do not stop tasks that came before them', async () => {
      const { worker, log, open } = listening('1');
      worker.start();
      const first = gate();
      const slow = new ManualSolverRuntime((task: string) => (task === 'a' ? first.promise : task), {
        hooks: { onBroadcast: () => gate().promise },
      }).start();
      slow.receive(tasks(0, 'a', 'b'), broadcast('1'));
      first.open('A');
      await settled();
      slow.turn();
      expect(slow.words).toEqual(['ready', '0=A', '1=b']);
      await open('1');
      expect(log).toEqual(['setup']);
    });

    test('are ignored without a hook', () => {
      const worker = new ManualSolverRuntime((task: string) => task).start();
      worker.receive(broadcast('1'), tasks(0, 'a'));
      expect(worker.words).toEqual(['ready', '0=a']);
    });

    test('can queue up in thousands behind a pending one', async () => {
      let observed = 0;
      const first = gate();
      const worker = new ManualSolverRuntime((task: string) => task, {
        hooks: { onBroadcast: (message) => (++observed === 1 ? first.promise : message) },
      }).start();
      for (let i = 0; i < 5_000; i++) worker.receive(broadcast(i));
      first.open();
      await settled();
      expect(observed).toBe(5_000);
    });
  });

  describe('while a broadcast is pending', () => {
    test('an abort still applies, so a delayed lease is answered once and never started', async () => {
      const { worker, log, open } = listening('1');
      worker.start().receive(broadcast('1'), tasks(0, 'a', 'b'), abort(0), tasks(2, 'c'));
      await open('1');
      expect(log).toEqual(['setup', '«1', '1»', 'b', 'c']);
      expect(worker.words).toEqual(['ready', '0!', '1=B', '2=C']);
    });

    test('a stop waits for it and for the work queued behind it', async () => {
      const { worker, log, open } = listening('1');
      worker.start().receive(broadcast('1'), tasks(0, 'a'), stop);
      await settled();
      expect(worker.ends).toEqual([]);
      await open('1');
      expect(log).toEqual(['setup', '«1', '1»', 'a', 'teardown']);
      expect(worker.words).toEqual(['ready', '0=A', 'stopped']);
      expect(worker.ends).toEqual(['leave']);
    });

    test('a stop waits for it even if nothing else is queued', async () => {
      const { worker, log, open } = listening('1');
      worker.start().receive(broadcast('1'), stop);
      await settled();
      expect(worker.words).toEqual(['ready']);
      await open('1');
      expect(log).toEqual(['setup', '«1', '1»', 'teardown']);
      expect(worker.words).toEqual(['ready', 'stopped']);
    });

    test('a stop with an abort also cancels and answers the delayed leases', async () => {
      const { worker, log, open } = listening('1');
      worker.start().receive(broadcast('1'), tasks(0, 'a'), tasks(1, 'b'), stopNow);
      await open('1');
      expect(log).toEqual(['setup', '«1', '1»', 'teardown']);
      expect(worker.words).toEqual(['ready', '0!', '1!', 'stopped']);
    });

    test('an exit does not wait', async () => {
      const { worker, log, open } = listening('1');
      worker.start().receive(broadcast('1'), tasks(0, 'a'), { type: 'exit' });
      expect(worker.ends).toEqual(['exit']);
      await open('1');
      expect(log).toEqual(['setup', '«1', '1»']);
      expect(worker.words).toEqual(['ready']);
    });
  });

  test('a broadcast that fails after the exit is not reported', async () => {
    const { worker, open } = listening('1');
    worker.start().receive(broadcast('1'), { type: 'exit' });
    await open('1', new Error('too late'));
    expect([worker.words, worker.ends]).toEqual([['ready'], ['exit']]);
  });

  describe('a broadcast that fails', () => {
    test.each([
      ['synchronously', false],
      ['later', true],
    ])('%s ends the worker with the reason, and nothing follows', async (_, isAsync) => {
      const failure = gate();
      const log: string[] = [];
      const worker = new ManualSolverRuntime((task: string) => void log.push(task), {
        hooks: {
          onBroadcast: () => {
            if (isAsync) return failure.promise;
            throw new RangeError('no such mode');
          },
          teardown: () => void log.push('teardown'),
        },
      }).start();
      worker.receive(broadcast('1'), tasks(0, 'a'));
      failure.fail(new RangeError('no such mode'));
      await failure.promise.catch(() => undefined);
      await settled();
      worker.receive(broadcast('2'), tasks(1, 'b'), stop, { type: 'exit' });
      expect(worker.words).toEqual(['ready', 'failed']);
      const failed = worker.transcript[1];
      expect(failed?.type === 'failed' && decodeError(failed.error)).toMatchObject({
        name: 'RangeError',
        message: 'no such mode',
      });
      expect([log, worker.ends]).toEqual([[], ['leave']]);
    });

    test('sends finished results, starts no queued task, and does not report tasks that finish later', async () => {
      const gates = [gate(), gate()];
      const begun: number[] = [];
      const worker = new ManualSolverRuntime(
        (at: number) => {
          begun.push(at);
          return at === 0 ? 'done' : gates[at - 1]?.promise;
        },
        {
          concurrency: 2,
          hooks: {
            onBroadcast: () => {
              throw new Error('no');
            },
          },
        },
      ).start();
      worker.receive(tasks(0, 0, 1, 2, 3), broadcast('1'));
      expect(worker.words).toEqual(['ready', '0=done', 'failed']);
      // The lease block still distinguishes running tasks from waiting ones.
      expect(runningLeases(worker.block)).toHaveLength(2);
      gates[0]?.open();
      gates[1]?.open();
      await settled();
      worker.turn();
      expect(begun).toEqual([0, 1, 2]);
      expect(worker.words).toEqual(['ready', '0=done', 'failed']);
    });
  });

  describe('worker shutdown', () => {
    test('after a failed setup sends the reason and nothing else', async () => {
      const torn: string[] = [];
      const worker = new ManualSolverRuntime((task: string) => task, {
        hooks: { setup: () => Promise.reject(new Error('no database')), teardown: () => void torn.push('teardown') },
      }).start();
      worker.receive(tasks(0, 'a'), stop);
      await settled();
      expect([worker.words, worker.ends, torn]).toEqual([['failed'], ['leave'], []]);
    });

    test('by an exit is immediate and skips teardown, even during a task', async () => {
      const first = gate();
      const torn: string[] = [];
      const worker = new ManualSolverRuntime(() => first.promise, {
        hooks: { teardown: () => torn.push('teardown') },
      }).start();
      worker.receive(tasks(0, 'a'), { type: 'exit' });
      first.open();
      await settled();
      worker.receive(stop);
      expect([worker.words, worker.ends, torn]).toEqual([['ready'], ['exit'], []]);
    });

    test('by an exit is also immediate during setup or teardown', async () => {
      const slow = gate();
      const starting = new ManualSolverRuntime(() => 1, { hooks: { setup: () => slow.promise } }).start();
      const stopping = new ManualSolverRuntime(() => 1, { hooks: { teardown: () => slow.promise } }).start();
      starting.receive({ type: 'exit' });
      stopping.receive(stop, { type: 'exit' });
      slow.open();
      await settled();
      expect([starting.words, starting.ends]).toEqual([[], ['exit']]);
      expect([stopping.words, stopping.ends]).toEqual([['ready'], ['exit']]);
    });

    test('by a stop sends `stopped` last, after every outcome', async () => {
      const first = gate();
      const worker = new ManualSolverRuntime((task: string) => (task === 'a' ? first.promise : task)).start();
      worker.receive(tasks(0, 'a', 'b'), stop);
      first.open('A');
      await settled();
      worker.turn();
      expect(worker.words).toEqual(['ready', '0=A', '1=b', 'stopped']);
      expect(worker.ends).toEqual(['leave']);
    });
  });

  describe('a worker that its own code closes', () => {
    test('sends finished results, starts no more tasks, and reports the running ones', async () => {
      const first = gate();
      const begun: string[] = [];
      let finish = (): number[] => [];
      const worker = new ManualSolverRuntime(
        (task: string) => {
          begun.push(task);
          if (task === 'waits') return new Promise(() => undefined);
          if (task === 'is late') return first.promise;
          if (task === 'closes') finish = worker.close();
          return task;
        },
        { concurrency: 3 },
      ).start();
      worker.receive(tasks(0, 'waits', 'is late', 'closes', 'never begun'));
      worker.receive(tasks(4, 'came too late'));
      first.open('late');
      await settled();
      expect(finish()).toEqual([0]);
      expect(begun).toEqual(['waits', 'is late', 'closes']);
      expect(worker.words).toEqual(['ready', '2=closes', '1=late']);
    });

    test('does not become ready if it closes itself in setup', () => {
      let finish = (): number[] => [];
      const setup = (): void => {
        finish = worker.close();
      };
      const worker = new ManualSolverRuntime((task) => task, { hooks: { setup } });
      worker.start();
      expect(finish()).toEqual([]);
      expect(worker.words).toEqual([]);
    });
  });
});

describe('the backlog', () => {
  function begin(backlog: Backlog): number | undefined {
    const batch = backlog.first;
    if (!batch) return undefined;
    const lease = batch.frame.first + batch.at;
    backlog.take();
    return lease;
  }

  function rest(backlog: Backlog): number[] {
    const all: number[] = [];
    for (let lease = begin(backlog); lease !== undefined; lease = begin(backlog)) all.push(lease);
    return all;
  }

  const moved = (lease: number): TasksFrame => ({ ...tasks(lease, 'moved'), isTransferred: true });

  describe('tasks', () => {
    test('are started in arrival order', () => {
      const backlog = new Backlog();
      backlog.add(tasks(0, 'a', 'b'));
      backlog.add(tasks(2, 'c'));
      expect(rest(backlog)).toEqual([0, 1, 2]);
      expect(backlog.first).toBeUndefined();
    });

    test('count as waiting both in the backlog and in delayed frames', () => {
      const backlog = new Backlog();
      backlog.add(tasks(0, 'a', 'b'));
      const held = [tasks(2, 'c')];
      begin(backlog);
      expect(backlog.leases(held)).toEqual([1, 2]);
      expect([0, 1, 2, 3].map((lease) => backlog.awaits(lease, held))).toEqual([false, true, true, false]);
    });

    test('are started once if their batch arrives twice', () => {
      const backlog = new Backlog();
      backlog.add(tasks(0, 'a', 'b'));
      backlog.add(tasks(0, 'a', 'b'));
      expect(rest(backlog)).toEqual([0, 1]);
      backlog.add(tasks(0, 'a', 'b'));
      expect(rest(backlog)).toEqual([]);
    });

    test('are discarded once no more tasks may start', () => {
      const backlog = new Backlog();
      backlog.add(tasks(0, 'a', 'b'));
      backlog.clear();
      expect(begin(backlog)).toBeUndefined();
    });
  });

  describe('without shared memory', () => {
    test('the last ones are returned first, of the last batch first', () => {
      const backlog = new Backlog();
      backlog.add(tasks(0, 'a', 'b', 'c'));
      backlog.add(tasks(3, 'd'));
      begin(backlog);
      expect(backlog.returnTasks(2)).toEqual([3, 2]);
      expect(rest(backlog)).toEqual([1]);
    });

    test('nothing that was started is returned, and what was returned is not started', () => {
      const backlog = new Backlog();
      backlog.add(tasks(0, 'a', 'b'));
      begin(backlog);
      expect(backlog.returnTasks(9)).toEqual([1]);
      expect(backlog.returnTasks(9)).toEqual([]);
      expect(rest(backlog)).toEqual([]);
      expect(backlog.first).toBeUndefined();
    });

    test('transferred tasks are never returned', () => {
      const backlog = new Backlog();
      backlog.add(moved(0));
      backlog.add(moved(1));
      backlog.add(tasks(2, 'c'));
      backlog.add(moved(3));
      expect(backlog.returnTasks(9)).toEqual([2]);
      expect(rest(backlog)).toEqual([0, 1, 3]);
    });
  });
});
