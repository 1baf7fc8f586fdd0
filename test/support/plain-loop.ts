import { inspect } from 'node:util';
import { isObservable } from 'rxjs';
import { mutatingSolver } from '../fixtures/dispatch/mutating-solver.mjs';

/** A task for `fixtures/dispatch/mutating-solver.mjs`. */
export interface MutatingTask {
  readonly id: string;
  readonly way: string;
  readonly shape: string;
  /** Number of partial results, child tasks or reports. */
  readonly steps: number;
  readonly fault: string;
  /** The solver changes them. */
  readonly options?: { readonly uses: string[] };
}

/** Everything that one task has emitted. */
export interface TaskOutput {
  readonly results: unknown[];
  readonly reports: unknown[];
  readonly thrown: unknown[];
}

/** The output of each task, by id. */
export class Ledger extends Map<string, TaskOutput> {
  of({ id }: MutatingTask): TaskOutput {
    if (!this.has(id)) this.set(id, { results: [], reports: [], thrown: [] });
    return this.get(id) as TaskOutput;
  }
}

/** Solves tasks sequentially without a pool, and clones each value when it is emitted. */
export async function plainLoop(tasks: readonly MutatingTask[]): Promise<Ledger> {
  const solve = mutatingSolver(false);
  const ledger = new Ledger();
  const queue = [...tasks];
  for (const task of queue) {
    const { results, reports, thrown } = ledger.of(task);
    const into = (list: unknown[]) => (value: unknown) => list.push(structuredClone(value));
    try {
      const solved = await solve(structuredClone(task), { enqueue: into(queue), reportProgress: into(reports) });
      if (isObservable(solved)) solved.subscribe(into(results));
      else if (/generator/i.test(task.way)) for await (const value of solved) into(results)(value);
      else into(results)(solved);
    } catch (error) {
      // A clone of an error has the message of its first stack trace in some versions of Node.
      into(thrown)(error instanceof Error ? new Error(error.message, { cause: error.cause }) : error);
    }
  }
  return ledger;
}

/**
 * Returns a string that is the same for equal values. Views are equal if they have the same type and the same bytes.
 */
export const textOf = (value: unknown): string =>
  inspect(comparable(value, new Map()), { depth: null, breakLength: Number.POSITIVE_INFINITY, compact: true });

function comparable(value: unknown, seen: Map<unknown, number>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (seen.has(value)) return `object ${seen.get(value)} again`;
  seen.set(value, seen.size);
  const type = Object.prototype.toString.call(value).slice(8, -1);
  if (ArrayBuffer.isView(value))
    return `${type} ${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('hex')}`;
  return [type, ...partsOf(value).map((part) => comparable(part, seen))];
}

function partsOf(value: object): unknown[] {
  if (ArrayBuffer.isView(value)) return [value.buffer];
  if (value instanceof Error) return [value.message, value.cause];
  if (value instanceof Date) return [value.getTime()];
  return (value instanceof Map ? [...value] : Object.entries(value)).flat();
}

/** Returns the objects and buffers that belong to more than one of the values. */
export function sharedBy(values: readonly unknown[]): unknown[] {
  const owners = new Map<unknown, number>();
  const shared = new Set<unknown>();
  const visit = (value: unknown, owner: number): void => {
    if (typeof value !== 'object' || value === null || owners.get(value) === owner) return;
    if (owners.has(value)) shared.add(value);
    owners.set(value, owner);
    for (const part of partsOf(value)) visit(part, owner);
  };
  values.forEach(visit);
  return [...shared];
}
