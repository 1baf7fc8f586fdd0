import fc from 'fast-check';
import { expect } from 'vitest';
import { runs } from '../property-runs.js';
import { type Chore, type Execution, type Fleet, withFleet } from './fleet.js';
import { ALWAYS, networkOf, type Scenario } from './scenario.js';

/** These tasks and all children that they will have. */
export const withChildren = (tasks: readonly Chore[]): Chore[] =>
  tasks.flatMap((chore) => [chore, ...(chore.fails === ALWAYS ? [] : withChildren(chore.children ?? []))]);

/** What the consumer must get for one task. */
export function dueFor({ name, values, fails }: Chore): string[] {
  if (fails === ALWAYS) return values ? [`${name}#0`, `${name}!`] : [`${name}!`];
  return values === undefined ? [name] : Array.from({ length: values }, (_, at) => `${name}#${at}`);
}

/** Nothing comes twice, the values of a task keep their order, and with `ordered` so do the tasks of the scheduler. */
export function expectOnceInOrder(results: readonly string[], tasks: readonly Chore[], { features }: Scenario): void {
  expect(
    results.filter((result, at) => results.indexOf(result) < at),
    'doubled',
  ).toEqual([]);
  for (const row of features.order === 'ordered' ? [tasks.flatMap(dueFor)] : tasks.map(dueFor)) {
    const due = row.filter((result) => !result.endsWith('!') && results.includes(result));
    expect(
      results.filter((result) => due.includes(result)),
      'order',
    ).toEqual(due);
  }
}

export function expectAll(results: readonly string[], tasks: readonly Chore[]): void {
  const due = withChildren(tasks).flatMap(dueFor);
  expect(
    due.filter((result) => !results.includes(result)),
    'lost',
  ).toEqual([]);
  expect(
    results.filter((result) => !due.includes(result)),
    'unexpected',
  ).toEqual([]);
}

export function expectKeysKept(
  all: readonly Execution[],
  unfenced: readonly string[],
  { features: { perKey } }: Scenario,
): void {
  if (!perKey) return;
  const roots = all.map(({ chore }) => chore).filter(({ name }) => !name.includes('/'));
  for (const key of perKey === 1 ? [0, 1, 2] : []) {
    const begun = [...new Set(roots.filter((chore) => chore.key === key).map(({ name }) => name))];
    expect(begun, 'order of a key').toEqual(begun.toSorted((a, b) => a.length - b.length || a.localeCompare(b)));
  }
  const executions = all.filter(({ host }) => !unfenced.includes(host));
  for (const [at, { chore, from }] of executions.entries()) {
    const beside = executions.slice(0, at).filter((other) => other.chore.key === chore.key && other.to > from);
    expect(beside.length, `tasks of its key beside ${chore.name} at ${from}`).toBeLessThan(perKey);
  }
}

/** Makes a test that plays random scenarios in virtual time. */
export const holds = (cases: fc.Arbitrary<Scenario>, test: (fleet: Fleet, scenario: Scenario) => Promise<void>) => () =>
  fc.assert(
    fc.asyncProperty(cases, (scenario) => withFleet((fleet) => test(fleet, scenario), networkOf(scenario))),
    runs(8),
  );
