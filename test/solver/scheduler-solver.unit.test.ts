import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runs } from '../support/property-runs.js';
import { ManualSchedulerWorker } from './manual-scheduler-worker.js';
import { gate, settled } from './manual-solver-runtime.js';

describe('the worker of a scheduler', () => {
  /** Creates a scheduler that counts up and records the calls it gets. `each` runs before each task. */
  function counting(upTo: number, each: (n: number) => void = () => undefined) {
    const facts = { asked: 0, returned: 0 };
    function* tasks(): Generator<number> {
      try {
        for (let n = 0; n < upTo; n++) {
          facts.asked++;
          each(n);
          yield n;
        }
      } finally {
        facts.returned++;
      }
    }
    async function* asyncTasks(): AsyncGenerator<number> {
      yield* tasks();
    }
    return { facts, tasks, asyncTasks };
  }
  const kinds = ['tasks', 'asyncTasks'] as const;

  describe.each(kinds)('a scheduler of %s', (kind) => {
    it('is ready before it receives any demand', async () => {
      const { facts, [kind]: tasks } = counting(3);
      const { transcript } = new ManualSchedulerWorker(tasks);
      await settled();
      expect(transcript).toEqual(['ready']);
      expect(facts.asked).toBe(0);
    });

    it('pulls the requested number of tasks and sends them as a batch', async () => {
      const { facts, [kind]: tasks } = counting(10);
      const thread = new ManualSchedulerWorker(tasks);
      thread.request(2);
      thread.request(1);
      await thread.rest();
      expect(thread.transcript.slice(1).flat()).toEqual([0, 1, 2]);
      expect(facts.asked).toBe(3);
      thread.request(4);
      await thread.rest();
      expect(thread.transcript.at(-1)).toEqual([3, 4, 5, 6]);
      expect(facts.asked).toBe(7);
    });

    it('completes after its last task, then exits', async () => {
      const { facts, [kind]: tasks } = counting(2);
      const thread = new ManualSchedulerWorker(tasks);
      thread.request(5);
      await thread.rest();
      expect(thread.transcript).toEqual(['ready', [0, 1], 'ended']);
      expect(thread.ends).toEqual(['leave']);
      thread.close();
      thread.request(1);
      await thread.rest();
      expect(facts.returned).toBe(1);
      expect(thread.transcript).toHaveLength(3);
    });

    it('flushes its tasks and yields to the event loop after about 4 ms of work', async () => {
      const held: { thread?: ManualSchedulerWorker } = {};
      const { facts, [kind]: tasks } = counting(1_000, () => {
        if (held.thread) held.thread.now += 2;
      });
      const thread = new ManualSchedulerWorker(tasks);
      held.thread = thread;
      thread.request(1_000);
      await settled();
      expect(facts.asked).toBeLessThan(5);
      const { asked } = facts;
      expect(thread.transcript[1]).toHaveLength(asked);
      thread.turn();
      await settled();
      expect(facts.asked).toBeGreaterThan(asked);
      const { asked: askedAtTheEnd } = facts;
      thread.close();
      await thread.rest();
      expect(facts).toEqual({ asked: askedAtTheEnd, returned: 1 });
      expect(thread.transcript.at(-1)).toBe('released');
    });

    it('sends the tasks that it produced before it threw', async () => {
      const error = new RangeError('no more');
      const { [kind]: tasks } = counting(5, (n) => {
        if (n === 2) throw error;
      });
      const thread = new ManualSchedulerWorker(tasks);
      thread.request(5);
      await thread.rest();
      expect(thread.transcript).toEqual(['ready', [0, 1], ['ended', error]]);
      expect(thread.ends).toEqual(['leave']);
    });

    it('is released once when it is closed, then exits', async () => {
      const { facts, [kind]: tasks } = counting(5);
      const thread = new ManualSchedulerWorker(tasks);
      thread.request(1);
      await thread.rest();
      thread.close();
      thread.close();
      await thread.rest();
      expect(facts).toEqual({ asked: 1, returned: 1 });
      expect(thread.transcript.slice(1)).toEqual([[0], 'released']);
      expect(thread.ends).toEqual(['leave']);
    });

    it('exits immediately on request', () => {
      const { facts, [kind]: tasks } = counting(5);
      const thread = new ManualSchedulerWorker(tasks);
      thread.exit();
      expect(thread.ends).toEqual(['exit']);
      expect(facts.returned).toBe(0);
    });
  });

  describe('a scheduler that waits', () => {
    it('sends its buffered tasks in the meantime', async () => {
      const waiting = gate();
      const thread = new ManualSchedulerWorker(async function* () {
        yield 1;
        await waiting.promise;
        yield 2;
      });
      thread.request(10);
      await settled();
      expect(thread.transcript).toEqual(['ready']);
      thread.turn();
      expect(thread.transcript).toEqual(['ready', [1]]);
      waiting.open();
      await thread.rest();
      expect(thread.transcript).toEqual(['ready', [1], [2], 'ended']);
    });

    it('is released when its await settles, and exits after its finally block', async () => {
      const [waiting, cleaning] = [gate(), gate()];
      const thread = new ManualSchedulerWorker(async function* () {
        try {
          await waiting.promise;
          yield 1;
        } finally {
          await cleaning.promise;
        }
      });
      thread.request(1);
      await thread.rest();
      thread.close();
      waiting.open();
      await thread.rest();
      expect(thread.ends).toEqual([]);
      cleaning.open();
      await thread.rest();
      expect(thread.transcript).toEqual(['ready', [1], 'released']);
      expect(thread.ends).toEqual(['leave']);
    });

    it('reports an error from its finally block', async () => {
      const error = new Error('while releasing');
      const thread = new ManualSchedulerWorker(() => ({
        [Symbol.asyncIterator]: () => ({
          next: async () => ({ value: 1 }),
          return: () => Promise.reject(error),
        }),
      }));
      thread.request(1);
      thread.close();
      await thread.rest();
      expect(thread.transcript).toEqual(['ready', [1], ['released', error]]);
    });
  });
});

describe('arbitrary schedulers', () => {
  /** Events of a scheduler's thread, in any order. `tick` is the time that the next tasks take. */
  const step = fc.oneof(
    fc.record({ do: fc.constant('request' as const), count: fc.integer({ min: 1, max: 40 }) }),
    fc.record({ do: fc.constantFrom('turn' as const, 'settle' as const) }),
    fc.record({ do: fc.constant('tick' as const), ms: fc.double({ min: 0, max: 6, noNaN: true }) }),
  );

  const world = fc.record({
    steps: fc.array(step, { maxLength: 30 }),
    length: fc.integer({ min: 0, max: 120 }),
    isAsync: fc.boolean(),
    throws: fc.boolean(),
    closes: fc.boolean(),
  });

  it('never sends more than was requested, in order, and is released exactly once, for any sequence of events', () =>
    fc.assert(
      fc.asyncProperty(world, async ({ steps, length, isAsync, throws, closes }) => {
        const held: { thread?: ManualSchedulerWorker } = {};
        let [asked, ended, each] = [0, 0, 0];
        function* tasks(): Generator<number> {
          try {
            while (asked < length) {
              if (held.thread) held.thread.now += each;
              yield asked++;
            }
            if (throws) throw new Error('no more');
          } finally {
            ended++;
          }
        }
        async function* asyncTasks(): AsyncGenerator<number> {
          yield* tasks();
        }
        const thread = new ManualSchedulerWorker(isAsync ? asyncTasks : tasks);
        held.thread = thread;
        let requested = 0;
        const sent = (): number[] => thread.transcript.filter((transcript) => isTasks(transcript)).flat() as number[];
        for (const one of steps) {
          if (one.do === 'request') {
            requested += one.count;
            thread.request(one.count);
          } else if (one.do === 'tick') each = one.ms;
          else if (one.do === 'turn') thread.turn();
          else await settled();
          expect(asked).toBeLessThanOrEqual(requested);
          expect(sent()).toEqual(Array.from({ length: sent().length }, (_, n) => n));
        }
        if (closes) thread.close();
        await thread.rest();
        const isFinished = requested > length;
        if (!closes) expect(sent()).toHaveLength(Math.min(requested, length));
        if (!closes && !isFinished) thread.close();
        await thread.rest();
        expect(ended).toBe(requested > 0 ? 1 : 0);
        expect(thread.ends).toEqual(['leave']);
        expect(['ended', 'released']).toContain(nameOf(thread.transcript.at(-1)));
      }),
      runs(300),
    ));

  const isTasks = (transcript: unknown): transcript is number[] =>
    Array.isArray(transcript) && typeof transcript[0] === 'number';
  const nameOf = (transcript: unknown): unknown => (Array.isArray(transcript) ? transcript[0] : transcript);
});
