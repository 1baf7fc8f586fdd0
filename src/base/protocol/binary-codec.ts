// The `#codec` of Node: values are written as bytes, and outcomes wait in shared memory. See codec-types.ts.

import { type CompileRecord, ReaderCache } from '../serialization/reader-cache.js';
import type { Serializer } from '../serialization/serializer.js';
import type { CloneRules } from '../serialization/value-format.js';
import { ValueWriter } from '../serialization/value-writer.js';
import type { TransferList } from '../types/transfer-list.js';
import type { Outbox, OutboxEnv, PoolCodec, TaskWriter } from './codec-types.js';
import { packDown, unpackDown } from './frame-codec.js';
import type { WorkerInit } from './handshake.js';
import { BufferedOutbox } from './outbox.js';
import { BinaryOutboxReader } from './outbox-reader.js';
import type { SharedMemory } from './shared-memory.js';
import type { DownFrame } from './worker-frames.js';

export { cloneError } from '../serialization/clone-error.js';
export { estimateBytes as sizeOf } from '../serialization/estimate-bytes.js';
export { pack, snapshot, snapshotWithTransfer, unpack, unpackAll } from '../serialization/pack-values.js';
export { isPacked } from '../serialization/value-format.js';
export { serializedBytes } from './frame-codec.js';
export { createSharedBuffer, type SharedMemory, ThreadMemory } from './shared-memory.js';

export function createPoolCodec(rules: CloneRules, compile?: CompileRecord): PoolCodec<SharedMemory> {
  const writer = new ValueWriter(rules, new Uint8Array(65_536));
  const cache = new ReaderCache(compile);
  return {
    pack: (frame, transferred) => packDown(frame, writer, transferred),
    createReader: () => new BinaryOutboxReader(cache),
  };
}

/** Returns the function with which a worker reads the messages of `PoolCodec.pack`. */
export function createFrameReader(compile?: CompileRecord): (message: unknown) => DownFrame {
  const cache = new ReaderCache(compile);
  return (message) => unpackDown(message, cache);
}

export const createOutbox = (
  init: WorkerInit,
  env: OutboxEnv,
  shared?: SharedMemory,
  serializer?: Serializer,
): Outbox => new BufferedOutbox(init, env, shared, serializer);

export function createTaskWriter(rules: CloneRules, post: OutboxEnv['post']): TaskWriter {
  const writer = new ValueWriter(rules, new Uint8Array(16_384));
  const flush = (transferred?: TransferList): void => {
    if (writer.length > 0) post(writer.take(), transferred);
  };
  return {
    write(task, transferred) {
      if (transferred) flush();
      writer.write(task, transferred);
      if (transferred || writer.hasNatives) flush(transferred);
    },
    flush,
  };
}

/** Does nothing: Node has no media objects, which would have to be closed. */
export function discard(_value: unknown): void {}
