import process from 'node:process';
import { toTable } from '#platform';
import { fromTable, MIN_ROWS } from '../../wire/record-table.js';
import type { TasksFrame, UpFrame } from '../../wire/worker-frames.js';
import { bufferOf, joined, type Parts } from './byte-parts.js';
import { decode, encodeParts } from './codec.js';
import { fromRow, toRow, type ValuesMessage } from './flatten-message.js';
import { isSmallRow, SmallRowReader, SmallRowWriter } from './small-message-codec.js';

/** In Deno, only a message with a single task may move buffers. */
const MOVES_BATCHES = process.versions.deno === undefined;

function frameWithValues(message: unknown) {
  const frame = (message as { frame?: TasksFrame | UpFrame } | undefined)?.frame;
  return frame?.type === 'tasks' || frame?.type === 'outcomes' ? frame : undefined;
}

/** Turns the messages of a channel into bytes and back. What arrives is what a structured clone would give. */
export class MessageCodec {
  private readonly writer = new SmallRowWriter();
  private readonly reader = new SmallRowReader();

  /** A few small tasks or results travel as a row, many of one shape as a table. Throws as `encodeParts` does. */
  write(message: unknown): Parts {
    const frame = frameWithValues(message);
    const row = frame && frame.values.length < MIN_ROWS && this.writer.write(toRow(message as ValuesMessage));
    if (row) return [row];
    const table = frame?.type === 'outcomes' ? toTable?.(frame.values) : frame?.table;
    return encodeParts(table ? { ...(message as object), frame: { ...frame, values: [], table } } : message);
  }

  read(parts: Parts): unknown {
    if (isSmallRow(parts)) return fromRow(this.reader.read(bufferOf(joined(parts))));
    const large: ArrayBuffer[] = [];
    const message = decode(parts, large);
    const frame = frameWithValues(message);
    if (frame?.table) Object.assign(frame, { values: fromTable(frame.table) });
    else if (frame?.type === 'tasks' && large.length > 0 && MOVES_BATCHES) frame.copies = large;
    return message;
  }

  /** Returns undefined for a message that cannot be read, such as one that a much newer Node has written. */
  tryRead<M>(parts: Parts): M | undefined {
    try {
      return this.read(parts) as M;
    } catch {
      return undefined;
    }
  }
}
