import type { TasksFrame, UpFrame } from '../../../base/wire/worker-frames.js';
import { decode } from './codec.js';

/** Reads a message of a channel. A host may move the large buffers of its tasks to a worker. */
export function readMessage<M>(bytes: Uint8Array): M {
  const large: ArrayBuffer[] = [];
  const message = decode(bytes, large) as { frame?: TasksFrame | UpFrame } | undefined;
  if (large.length > 0 && message?.frame?.type === 'tasks') message.frame.copies = large;
  return message as M;
}

/** Returns undefined for a message that cannot be read, such as one that a much newer Node has written. */
export function tryReadMessage<M>(bytes: Uint8Array): M | undefined {
  try {
    return readMessage(bytes);
  } catch {
    return undefined;
  }
}
