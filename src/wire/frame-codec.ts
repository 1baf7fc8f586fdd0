import type { LeaseId } from '../contract/task.js';
import { fromTable, type RecordTable } from './record-table.js';
import type { DownFrame, OutcomesFrame, PartsRun, TasksFrame, UpFrame } from './worker-frames.js';

/**
 * A frame of tasks as an array. Objects repeat their field names in every message, which would be half of the message for a single task.
 * Rarely used fields share one object at the end.
 */
type TasksRow = [
  first: number,
  values: unknown[] | RecordTable,
  ids: number | number[],
  credit: number,
  batch: number | undefined,
  rare?: Pick<TasksFrame, 'attempts' | 'timed' | 'skips' | 'carried' | 'solver'>,
];

/** A frame of outcomes as an array, for the same reason. */
type OutcomesRow = [
  leases: number | number[],
  values: unknown[] | RecordTable,
  ranMs: number,
  idle: boolean,
  rare?: Pick<OutcomesFrame, 'failed' | 'ended' | 'children' | 'times' | 'memory'>,
];

/** Stands for the frame `wake`, which must cost less than it saves. */
const WAKE = 0;

export function packDown(frame: DownFrame): unknown {
  if (frame.type !== 'tasks') return frame.type === 'wake' ? WAKE : frame;
  const { first, values, ids, credit, batch, attempts, timed, skips, carried, solver } = frame;
  const row: TasksRow = [first, frame.table ?? values, ids, credit, batch];
  if (timed || attempts || skips || carried || solver) row.push({ attempts, timed, skips, carried, solver });
  return row;
}

export function unpackDown(message: unknown): DownFrame {
  if (!Array.isArray(message)) return message === WAKE ? { type: 'wake' } : (message as DownFrame);
  const [first, values, ids, credit, batch, rare] = message as TasksRow;
  const { attempts, timed = false, skips, carried, solver } = rare ?? {};
  return { type: 'tasks', first, values: asList(values), ids, credit, batch, attempts, timed, skips, carried, solver };
}

export function packUp(frame: UpFrame): unknown {
  if (frame.type !== 'outcomes') return frame;
  const { leases, values, ranMs, idle, failed, ended, children, times, memory } = frame;
  const row: OutcomesRow = [leases, frame.table ?? values, ranMs, idle];
  if (failed || ended || children || times || memory !== undefined)
    row.push({ failed, ended, children, times, memory });
  return row;
}

export function unpackUp(message: unknown): UpFrame {
  if (!Array.isArray(message)) return message as UpFrame;
  const [leases, values, ranMs, idle, rare] = message as OutcomesRow;
  const { failed, ended, children, times, memory } = rare ?? {};
  return { type: 'outcomes', leases, values: asList(values), ranMs, idle, failed, ended, children, times, memory };
}

const asList = (values: unknown[] | RecordTable): unknown[] => (Array.isArray(values) ? values : fromTable(values));

/** Whether a packed frame of tasks or outcomes has its values as a table. */
export const hasTable = (row: readonly unknown[]): boolean => !Array.isArray(row[1]);

/** A packed frame of tasks or outcomes with other values. */
export const withValues = (row: readonly unknown[], values: unknown[]): unknown[] => row.with(1, values);

/** The tasks or results in a packed frame. */
export function valuesIn(message: unknown): readonly unknown[] {
  // Both rows have them in this place.
  if (Array.isArray(message)) return asList((message as TasksRow | OutcomesRow)[1]);
  const { values, runs } = message as { values?: unknown[]; runs?: PartsRun[] };
  return values ?? runs?.flatMap(([, , parts]) => parts) ?? [];
}

/** The lease of a task that travels alone to a worker with one place, in a packed frame. Undefined if its running time is needed. */
export function loneLease(message: unknown, places: number): LeaseId | undefined {
  if (!Array.isArray(message) || places > 1) return undefined;
  const [first, values, , , , rare] = message as TasksRow;
  return asList(values).length === 1 && !rare?.timed ? first : undefined;
}

/** The leases that a packed frame of a worker settles or gives back. */
export function settledLeases(message: unknown): readonly LeaseId[] {
  if (!Array.isArray(message)) return (message as { leases?: LeaseId[] }).leases ?? [];
  const [leases, values] = message as OutcomesRow;
  return typeof leases === 'number' ? asList(values).map((_, at) => leases + at) : leases;
}
