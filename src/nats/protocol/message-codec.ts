import { toTable } from '#platform';
import { fromTable } from '../../wire/record-table.js';
import type { TasksFrame, UpFrame } from '../../wire/worker-frames.js';
import type { Parts } from './byte-parts.js';
import { decode, encodeParts } from './codec.js';

function frameWithValues(message: unknown) {
  const frame = (message as { frame?: TasksFrame | UpFrame } | undefined)?.frame;
  return frame?.type === 'tasks' || frame?.type === 'outcomes' ? frame : undefined;
}

/** Writes a message of a channel, as `encodeParts` does. Tasks or results of one shape travel as a table. */
export function writeMessage(message: unknown): Parts {
  const frame = frameWithValues(message);
  const table = frame && toTable?.(frame.values);
  return encodeParts(table ? { ...(message as object), frame: { ...frame, values: [], table } } : message);
}

export function readMessage(parts: Parts): unknown {
  const large: ArrayBuffer[] = [];
  const message = decode(parts, large);
  const frame = frameWithValues(message);
  if (frame?.table) Object.assign(frame, { values: fromTable(frame.table), table: undefined });
  else if (frame?.type === 'tasks' && large.length > 0) frame.copies = large;
  return message;
}
