import process from 'node:process';
import { toTable } from '#platform';
import { fromTable } from '../../wire/record-table.js';
import type { TasksFrame, UpFrame } from '../../wire/worker-frames.js';
import type { Parts } from './byte-parts.js';
import { decode, encodeParts } from './codec.js';

/** In Deno, only a message with a single task may move buffers. */
const MOVES_BATCHES = process.versions.deno === undefined;

function frameWithValues(message: unknown) {
  const frame = (message as { frame?: TasksFrame | UpFrame } | undefined)?.frame;
  return frame?.type === 'tasks' || frame?.type === 'outcomes' ? frame : undefined;
}

/** Writes a message of a channel, as `encodeParts` does. Tasks or results of one shape travel as a table. */
export function writeMessage(message: unknown): Parts {
  const frame = frameWithValues(message);
  const table = frame?.type === 'outcomes' ? toTable?.(frame.values) : frame?.table;
  return encodeParts(table ? { ...(message as object), frame: { ...frame, values: [], table } } : message);
}

export function readMessage(parts: Parts): unknown {
  const large: ArrayBuffer[] = [];
  const message = decode(parts, large);
  const frame = frameWithValues(message);
  if (frame?.table) Object.assign(frame, { values: fromTable(frame.table) });
  else if (frame?.type === 'tasks' && large.length > 0 && MOVES_BATCHES) frame.copies = large;
  return message;
}
