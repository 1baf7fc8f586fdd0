import type { TransferList } from '../contract/transfer-list.js';
import { type CloneRoot, cloneError } from './clone-error.js';
import { tagOf } from './clone-fault.js';
import { encodeWith, type Serializer } from './serializer.js';
import type { CloneRules, Packed, PackedMessage } from './value-format.js';
import { ValueReader } from './value-reader.js';
import { ValueWriter } from './value-writer.js';

/** Packs one value. See `ValueWriter`, also for what it throws. */
export function pack(value: unknown, rules: CloneRules = {}, moved?: TransferList, root?: CloneRoot): Packed {
  const writer = new ValueWriter(rules, undefined, root);
  writer.write(value, moved);
  return writer.take();
}

export const unpack = (message: Packed): unknown => new ValueReader(message).read();

export function unpackAll(message: PackedMessage): unknown[] {
  const reader = new ValueReader(message);
  const values: unknown[] = [];
  while (!reader.isAtEnd) values.push(reader.read());
  return values;
}

/** Does to a message what a port would do, without one. */
export function detach<M>(message: M, moved: TransferList = []): M {
  if ((typeof message === 'string' || ArrayBuffer.isView(message)) && moved.length === 0) return message;
  return structuredClone(message, { transfer: [...moved] as never });
}

/**
 * Returns what would arrive if a value were sent now, for a value that has to wait. With a serializer, it is encoded.
 *
 * @throws DOMException: `DataCloneError`, with the path from `root` on. Or what a getter or the serializer throws.
 */
export function snapshot(root: CloneRoot, given: unknown, rules: CloneRules, serializer?: Serializer): unknown {
  const value = encodeWith(serializer, given);
  if (Object(value) !== value && typeof value !== 'symbol') return value;
  try {
    return unpack(detach(pack(value, rules, undefined, root)));
  } catch (thrown) {
    throw cloneError(root, value, thrown);
  }
}

/** A smaller buffer is copied faster than a message travels. */
const MIN_MOVED_BYTES = 128 * 1024;

/** Returns the objects of a transfer list that are worth moving, or that cannot be copied. Undefined if there are none. */
export function toMove(list: TransferList | undefined): TransferList | undefined {
  const moved = list?.filter((item) => {
    const tag = tagOf(item);
    if (tag === 'ArrayBuffer') return (item as ArrayBuffer).byteLength >= MIN_MOVED_BYTES;
    return tag !== 'SharedArrayBuffer';
  });
  return moved?.length ? [...new Set(moved)] : undefined;
}
