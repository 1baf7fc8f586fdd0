// The `#codec` of browsers: frames are posted as they are, and the browser clones them. See codec-types.ts.

import { DEVELOPMENT } from '#development';
import { discard, type Prepared, pack, unpack } from '../serialization/structured-clone.js';
import type { CloneRules } from '../serialization/value-format.js';
import type { TransferList } from '../types/transfer-list.js';
import type { OutboxEnv, PoolCodec, TaskWriter } from './codec-types.js';
import { unreadableFrame } from './handshake.js';
import type { DownFrame, TasksFrame, UpFrame } from './worker-frames.js';

export {
  cloneError,
  discard,
  isPacked,
  pack,
  sizeOf,
  snapshot,
  snapshotWithTransfer,
  unpack,
} from '../serialization/structured-clone.js';
export { createOutbox } from './direct-outbox.js';
export {
  createCellBuffer as createSharedBuffer,
  type SharedCells as SharedMemory,
  ThreadCells as ThreadMemory,
} from './shared-memory.js';

export function createPoolCodec(rules: CloneRules, _compile?: unknown): PoolCodec<unknown> {
  return {
    pack(frame, transferred) {
      if (frame.type !== 'tasks') return frame;
      if (DEVELOPMENT) for (const task of frame.values) rules.cloneWarning?.check('task', task, transferred);
      return {
        ...frame,
        values: frame.values.map((task) => pack(task, transferred)),
        isTransferred: transferred !== undefined,
      };
    },
    createReader: () => ({ receive: (message: Prepared) => [readUpFrame(message)] }),
  };
}

/** Returns the size of a message of tasks, or 0 for any other. */
export function serializedBytes(message: unknown): number {
  const { type, values } = message as TasksFrame;
  return type === 'tasks' ? (values as Prepared[]).reduce((sum, [, bytes]) => sum + bytes, 0) : 0;
}

const readUpFrame = (message: Prepared): UpFrame =>
  ({
    type: 'outcomes',
    bytes: message[1],
    // Listed, so that they are not inherited from `Object.prototype`.
    failed: undefined,
    ended: undefined,
    children: undefined,
    times: undefined,
    memory: undefined,
    ...(unpack(message) as object),
  }) as UpFrame;

export const createFrameReader = (_compile?: unknown): typeof readFrame => readFrame;

function readFrame(message: unknown): DownFrame {
  const frame = message as DownFrame;
  if (frame.type !== 'tasks') return frame;
  const tasks = frame.values.map(unpack);
  // A task that transfers something is never batched.
  return { ...frame, values: tasks.length === 1 ? tasks : unshare(tasks) };
}

/** An object that several tasks refer to arrives only once, but each solver may change or close its own. */
function unshare(tasks: unknown[]): unknown[] {
  try {
    return tasks.map((task) => structuredClone(task));
  } catch {
    // A task is nested too deeply for this thread. After this error, the pool sends each task alone.
    throw unreadableFrame();
  } finally {
    discard(tasks);
  }
}

export function createTaskWriter(rules: CloneRules, post: OutboxEnv['post']): TaskWriter {
  const primitives: unknown[] = [];
  const send = (tasks: unknown[], transferred?: TransferList): void => post(pack(tasks, transferred), transferred);
  const flush = (): void => {
    if (primitives.length > 0) send(primitives.splice(0));
  };
  return {
    write(task, transferred) {
      // Only these primitives can wait for a batch, because they are immutable and always cloneable.
      if (typeof task === 'number' || typeof task === 'string') return void primitives.push(task);
      flush();
      if (DEVELOPMENT) rules.cloneWarning?.check('task', task, transferred);
      send([task], transferred);
    },
    flush,
  };
}

export const unpackAll = (message: Prepared): unknown[] => unpack(message) as unknown[];
