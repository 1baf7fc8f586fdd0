import { estimateBytes } from '../serialization/estimate-bytes.js';
import { pack, unpack } from '../serialization/pack-values.js';
import type { ReaderCache } from '../serialization/reader-cache.js';
import { isPacked } from '../serialization/value-format.js';
import { ValueReader } from '../serialization/value-reader.js';
import type { ValueWriter } from '../serialization/value-writer.js';
import type { TransferList } from '../types/transfer-list.js';
import type { DownFrame, TasksFrame } from './worker-frames.js';

/** The fields that most frames of tasks do not need. */
type Rare = Pick<TasksFrame, 'attempts' | 'skips' | 'carried' | 'solver' | 'sendError'>;
const NOT_RARE: object = /* @__PURE__ */ Object.create(null);

const TIMED = 1;
const TRANSFERRED = 2;
const HAS_RARE = 4;

/**
 * Serializes a frame for a worker. Each task in it is an independent copy.
 *
 * @throws what `ValueWriter.write` throws
 */
export function packDown(frame: DownFrame, writer: ValueWriter, transferred?: TransferList): unknown {
  if (frame.type === 'broadcast') return { type: frame.type, message: pack(frame.message) };
  if (frame.type !== 'tasks') return frame;
  const { first, values, ids, credit, attempts, timed, skips, carried, solver, sendError } = frame;
  const hasRare = (attempts ?? skips ?? carried ?? solver ?? sendError) !== undefined;
  try {
    writer.byte((timed ? TIMED : 0) | (transferred ? TRANSFERRED : 0) | (hasRare ? HAS_RARE : 0));
    writer.number(first);
    writer.number(credit);
    writer.write(ids);
    if (hasRare) writer.write({ attempts, skips, carried, solver, sendError }, undefined, false);
    writer.size(values.length);
    for (let at = 0; at < values.length; at++) writer.write(values[at], transferred);
  } catch (error) {
    writer.reset();
    throw error;
  }
  return writer.takeMessage();
}

/** Returns the size of a message of tasks, or 0 for any other. Call it before the message's buffers are transferred. */
export function serializedBytes(message: unknown): number {
  if (!isPacked(message)) return 0;
  return Array.isArray(message) ? message.reduce<number>((sum, part) => sum + estimateBytes(part), 0) : message.length;
}

export function unpackDown(message: unknown, cache?: ReaderCache): DownFrame {
  if (isPacked(message)) return unpackTasks(new ValueReader(message, cache));
  const frame = message as DownFrame;
  return frame.type === 'broadcast' ? { type: frame.type, message: unpack(frame.message) } : frame;
}

function unpackTasks(reader: ValueReader): TasksFrame {
  const flags = reader.byte();
  const first = reader.number();
  const credit = reader.number();
  const ids = reader.read() as TasksFrame['ids'];
  const { attempts, skips, carried, solver, sendError } = (flags & HAS_RARE ? reader.read() : NOT_RARE) as Rare;
  const values = new Array<unknown>(reader.size());
  for (let at = 0; at < values.length; at++) values[at] = reader.read();
  const timed = (flags & TIMED) > 0;
  const isTransferred = (flags & TRANSFERRED) > 0;
  return {
    type: 'tasks',
    first,
    values,
    ids,
    credit,
    attempts,
    timed,
    skips,
    carried,
    solver,
    sendError,
    isTransferred,
  };
}
