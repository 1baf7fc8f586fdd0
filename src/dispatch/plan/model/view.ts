import type { Task } from '../../../base/contract/task.js';
import type { TaskQueue } from '../../../base/contract/task-queue.js';
import type { Feed } from './feed.js';
import type { WorkerLedger } from './worker-ledger.js';

/** A part of the plan's state that cannot be changed, at any depth. Objects lose their methods. */
export type View<V> = V extends Task
  ? Task
  : V extends TaskQueue
    ? Pick<TaskQueue, 'size' | 'ready' | 'returned' | 'peek'>
    : V extends ReadonlyMap<infer Key, infer Each>
      ? ReadonlyMap<Key, View<Each>>
      : V extends ReadonlySet<infer Each>
        ? ReadonlySet<View<Each>>
        : V extends readonly (infer Each)[]
          ? readonly View<Each>[]
          : V extends { get(id: number): unknown; values(): Iterable<infer Each> }
            ? Pick<ReadonlyMap<number, View<Each>>, 'size' | 'get' | 'has'> & { values(): Iterable<View<Each>> }
            : V extends { readonly size: number; at(index: number): infer Each }
              ? { readonly size: number; at(index: number): View<Each> }
              : V extends object
                ? { readonly [Name in keyof V as NonNullable<V[Name]> extends Method ? never : Name]: View<V[Name]> }
                : V;

type Method = (...given: never[]) => unknown;

export type FeedView = View<Feed>;
export type WorkerView = View<WorkerLedger>;
