import fc from 'fast-check';
import { from as observe } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { StreamStore } from '../../src/addons/testing/nats/stream-store.js';
import {
  type Chore,
  chores,
  type Fleet,
  pass,
  passUntil,
  type RunOptions,
  resultsOf,
  warnings,
  withFleet,
} from '../support/fleet/fleet.js';
import { runs } from '../support/property-runs.js';

const monday = chores(40, { name: 'monday', ms: 100 });
const tuesday = chores(40, { name: 'tuesday', ms: 100 });
const changedAt = (at: number): Chore[] => monday.map((each, n) => (n === at ? (tuesday[n] as Chore) : each));
const names = (tasks: readonly Chore[]): string[] => tasks.map(({ name }) => name).sort();

const KINDS = {
  'an array': (tasks: Chore[]) => tasks,
  'a generator': function* (tasks: Chore[]) {
    yield* tasks;
  },
  'a function that can seek': (tasks: Chore[]) => (from: number) => tasks.slice(from),
};

const OTHERS = {
  'other tasks': tuesday,
  'no tasks': [],
  'fewer tasks': monday.slice(0, 39),
  'one other task': changedAt(30),
  'another order': [...monday.slice(0, 30), ...monday.slice(30).reverse()],
};

async function expectRefused(fleet: Fleet, options: RunOptions): Promise<void> {
  const run = fleet.run([], options);
  await passUntil('it has ended', () => run.ending);
  expect(run.ending).toMatchObject({ name: 'OptionError', option: 'run' });
  expect(run.results).toEqual([]);
}

describe.each(Object.entries(KINDS))('from %s', (kind, make) => {
  it.each(Object.entries(OTHERS))('a job with %s leaves a killed run to its own job', (_, tasks) =>
    withFleet(async (fleet) => {
      fleet.host();
      const first = fleet.run([], { scheduler: make(monday) });
      await pass(1_080);
      first.kill();
      await expectRefused(fleet, { scheduler: make(tasks) });
      const rest = await resultsOf(fleet.run([], { scheduler: make(monday) }));
      expect([...first.results, ...rest].sort()).toEqual(names(monday));
    }),
  );

  it.each(Object.entries({ ...OTHERS, 'more tasks': [...monday, ...tuesday], 'another first task': changedAt(0) }))(
    'a job with %s does not take the end of a run for its own',
    (_, tasks) =>
      withFleet(async (fleet) => {
        const warned = warnings();
        fleet.host();
        const first = fleet.run([], { scheduler: make(monday) });
        await pass(500);
        if (kind === 'an array') {
          expect((await resultsOf(fleet.run([], { scheduler: tasks }))).sort()).toEqual(names(tasks));
          expect(`${warned}`).toContain('waits for the end of another job');
        } else await expectRefused(fleet, { scheduler: make(tasks) });
        expect((await resultsOf(first)).sort()).toEqual(names(monday));
      }),
  );

  it('the same job shares the end', () =>
    withFleet(async (fleet) => {
      fleet.host();
      fleet.run([], { scheduler: make(monday) });
      await pass(500);
      expect(await resultsOf(fleet.run([], { scheduler: make(monday) }))).toEqual([]);
      expect(fleet.executions).toHaveLength(40);
    }));
});

it('reads an endless scheduler no further than it must', () =>
  withFleet(async (fleet) => {
    function* endless(): Generator<Chore> {
      for (;;) yield* monday;
    }
    fleet.host();
    fleet.run(monday);
    await pass(500);
    await expectRefused(fleet, { scheduler: endless() });
  }));

it('notices a difference in a task that is done', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const first = fleet.run(monday);
    await pass(1_080);
    first.kill();
    await expectRefused(fleet, { scheduler: () => changedAt(0) });
  }));

it.each([0, 60_000])('takes no result of %i ms that is ahead of the last checkpoint', (ms) =>
  withFleet(async (fleet) => {
    fleet.host();
    const late = async function* (name: string): AsyncGenerator<Chore> {
      await new Promise((resolve) => setTimeout(resolve, 1_100));
      yield { name, ms: ms + 20 };
    };
    const first = fleet.run([], { scheduler: () => late('monday') });
    await pass(1_110);
    expect(fleet.executions).toHaveLength(1);
    first.kill();
    await expectRefused(fleet, { scheduler: () => late('tuesday') });
  }),
);

it('compares only the ids of tasks that have one', () =>
  withFleet(async (fleet) => {
    const id = ({ name }: Chore): string => name;
    fleet.host();
    const first = fleet.run(monday, { id });
    await pass(1_080);
    first.kill();
    const rest = await resultsOf(fleet.run(chores(40, { name: 'monday', ms: 1 }), { id }));
    expect([...first.results, ...rest].sort()).toEqual(names(monday));
  }));

it('takes the same tasks for another solver for another job', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const first = fleet.run(monday);
    await pass(1_080);
    first.kill();
    await expectRefused(fleet, { scheduler: monday, solver: 'other' });
  }));

it.each([undefined, 'main'])('with run: %s, says that it resumes or shares the end unless the run is named', (run) =>
  withFleet(async (fleet) => {
    const warned = warnings();
    fleet.host();
    const first = fleet.run(monday, { run });
    await pass(1_080);
    first.kill();
    await expectRefused(fleet, { scheduler: () => tuesday, run });
    expect(warned).toEqual([]);
    fleet.run(monday, { run });
    await pass(500);
    expect(await resultsOf(fleet.run(monday, { run }))).toEqual([]);
    const { length } = first.results;
    const expected = [`resumes at task ${length}: .* ${length} outcomes.* begin anew`, 'completed by another'];
    expect(warned.map(([text]) => text)).toEqual(run ? [] : expected.map((each) => expect.stringMatching(each)));
  }),
);

it('runs after a job that has failed, and after a killed one that was given up as the error says', () =>
  withFleet(async (fleet) => {
    const create = vi.spyOn(StreamStore.prototype, 'create');
    onTestFinished(() => create.mockRestore());
    fleet.host();
    const failing = fleet.run([], { scheduler: [...monday, { name: 'bad', fails: 1 }], deadLetters: undefined });
    await passUntil('it has failed', () => failing.ending);
    const killed = fleet.run(monday);
    await pass(1_080);
    killed.kill();
    expect(killed.results).toContain('monday0');
    const refused = fleet.run(tuesday);
    await passUntil('it has ended', () => refused.ending);
    const store = create.mock.contexts[0] as StreamStore;
    store.delete(/delete the stream (\w+)/.exec(`${refused.ending}`)?.[1] as string);
    expect((await resultsOf(fleet.run(tuesday))).sort()).toEqual(names(tuesday));
  }));

it('the same job goes on after any kills, whatever its tasks hold and whichever way it gives them', () => {
  class Price {
    cents = 7n;
  }
  // Each controller builds its tasks in its own way.
  const tasksOf = (controller: number): Chore[] =>
    chores(30, { ms: 100 }).map((chore, n) => {
      const day = new Date(n);
      const parts = Object.entries({
        ...chore,
        key: n % 3,
        children: n % 7 === 0 ? [{ name: `child${n}`, ms: 50 }] : [],
        days: [day, controller % 2 ? day : new Date(n)],
        bytes: Buffer.alloc(n === 20 ? 300_000 : 10, n),
        prices: new Map([[`${n}`, new Price()]]),
        cause: Object.assign(new Error('late'), { stack: `on machine ${controller}` }),
      });
      return Object.fromEntries(controller % 2 ? parts.reverse() : parts) as unknown as Chore;
    });
  const all = names(tasksOf(0).flatMap((each) => [each, ...(each.children ?? [])]));
  const kind = fc.constantFrom(...Object.values(KINDS), (tasks: Chore[]) => () => observe(tasks));
  const options = fc
    .record<RunOptions>(
      {
        ordered: fc.constant(true),
        id: fc.constant(({ name }: Chore) => name),
        priority: fc.constant(({ key = 0 }: Chore) => key),
        on: fc.constant('gpu'),
        queueCapacity: fc.constantFrom(1, 5),
      },
      { requiredKeys: [] },
    )
    .filter(({ ordered, priority }) => !ordered || !priority);
  const lives = fc.array(fc.tuple(kind, fc.integer({ min: 0, max: 4_500 })), { minLength: 1, maxLength: 3 });
  return fc.assert(
    fc.asyncProperty(lives, kind, kind, options, (killed, last, standby, given) =>
      withFleet(async (fleet) => {
        fleet.host({ labels: ['gpu'] });
        const start = (make: typeof last) =>
          fleet.run([], { ...given, run: 'job', scheduler: make(tasksOf(fleet.pools.length)) });
        const controllers = [];
        for (const [make, ms] of killed) {
          const controller = start(make);
          controllers.push(controller);
          await pass(ms);
          controller.kill();
          expect(['killed', 'completed']).toContain(controller.ending);
        }
        for (const each of [start(last), start(standby)]) {
          await resultsOf(each);
          controllers.push(each);
        }
        expect([...new Set(controllers.flatMap(({ results }) => results))].sort()).toEqual(all);
      }),
    ),
    runs(20),
  );
});
