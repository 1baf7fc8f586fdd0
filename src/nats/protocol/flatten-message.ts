import type { OutcomesFrame, TasksFrame } from '../../wire/worker-frames.js';
import type { Answer, BatchMessage } from './messages.js';

type OutcomesMessage = Extract<Answer, { type: 'frame' }> & { readonly frame: OutcomesFrame };

/** A message with tasks or results. */
export type ValuesMessage = BatchMessage | OutcomesMessage;

/** Lists the fields of a message without their names, and then its tasks or results. For a single task, names would be most of the message. */
export function toRow(message: ValuesMessage): unknown[] {
  const row: unknown[] = message.type === 'batch' ? batchFields(message) : outcomesFields(message);
  for (const value of message.frame.values) row.push(value);
  return row;
}

export const fromRow = (row: unknown[]): ValuesMessage =>
  row[0] === BATCH ? batchOf(row as BatchRow) : outcomesOf(row as OutcomesRow);

const BATCH = 0;
const OUTCOMES = 1;

const tuple = <T extends unknown[]>(...fields: T): T => fields;

type BatchRow = [...ReturnType<typeof batchFields>, ...unknown[]];
type OutcomesRow = [...ReturnType<typeof outcomesFields>, ...unknown[]];

function batchFields({ slot, frame, timeouts, alone, hasKeys, names, isOnce, keepsWorker }: BatchMessage) {
  const { first, ids, credit, attempts, timed, skips, carried, solver } = frame;
  return tuple(
    BATCH,
    slot,
    timeouts,
    alone,
    hasKeys,
    names,
    isOnce,
    keepsWorker,
    first,
    ids,
    credit,
    attempts,
    timed,
    skips,
    carried,
    solver,
  );
}

function batchOf(row: BatchRow): BatchMessage {
  const frame: TasksFrame = {
    type: 'tasks',
    first: row[8],
    ids: row[9],
    credit: row[10],
    attempts: row[11],
    timed: row[12],
    skips: row[13],
    carried: row[14],
    solver: row[15],
    values: row.slice(16),
    table: undefined,
    batch: undefined,
  };
  return {
    type: 'batch',
    slot: row[1],
    timeouts: row[2],
    alone: row[3],
    hasKeys: row[4],
    names: row[5],
    isOnce: row[6],
    keepsWorker: row[7],
    frame,
  };
}

function outcomesFields({ slot, frame, about, heldMs }: OutcomesMessage) {
  const { leases, ranMs, idle, failed, ended, children, times, memory, isFailedWindow } = frame;
  return tuple(
    OUTCOMES,
    slot,
    about,
    heldMs,
    leases,
    ranMs,
    idle,
    failed,
    ended,
    children,
    times,
    memory,
    isFailedWindow,
  );
}

function outcomesOf(row: OutcomesRow): OutcomesMessage {
  const frame: OutcomesFrame = {
    type: 'outcomes',
    leases: row[4],
    ranMs: row[5],
    idle: row[6],
    failed: row[7],
    ended: row[8],
    children: row[9],
    times: row[10],
    memory: row[11],
    isFailedWindow: row[12],
    values: row.slice(13),
  };
  return { type: 'frame', slot: row[1], about: row[2], heldMs: row[3], frame };
}
