// The part of threads.js that rearguard uses. Its own declarations cannot be resolved from an ES module.
import type { TransferList } from '../../base/types/transfer-list.js';

type Convert = (value: unknown, fallback: (value: unknown) => unknown) => unknown;

interface ThreadsCommon {
  Transfer<T>(value: T, transfer: TransferList): T;
  registerSerializer(serializer: { serialize: Convert; deserialize: Convert }): void;
}

/** The module `threads`. */
export interface Threads extends ThreadsCommon {
  spawn(worker: object, options: { readonly timeout: number }): Promise<ExposedModule>;
  readonly Thread: { terminate(thread: ExposedModule): Promise<void> };
}

/** The module `threads/worker`. */
export interface ThreadsWorker extends ThreadsCommon {
  expose(module: ExposedModule): void;
}

/** A frame as threads.js sees it. The key distinguishes it from the values of the application. */
export interface Payload {
  readonly rearguardFrame: unknown;
}

/** What every thread exposes. The names cannot be confused with those of an application's own threads.js worker. */
export interface ExposedModule {
  /** Passes a frame, such as a batch of tasks, to the thread. */
  rearguardSend(payload: Payload): void;
  /** Returns an Observable of all frames that the thread sends. It is called once, before any other call. */
  rearguardFrames(): { subscribe(next: (payload: Payload) => void): void };
}

const isPayload = (value: unknown): boolean => (value as Payload | undefined)?.rearguardFrame !== undefined;

/**
 * Hides frames from the serializers that are registered so far. In a bundle, the application uses the same instance of
 * threads.js, and may have a serializer that converts every value.
 */
export function bypassSerializers<T extends ThreadsCommon>(threads: T): T {
  // In a worker, threads.js serializes a result before it unwraps `Transfer`.
  const convert: Convert = (value, fallback) =>
    isPayload(value) || isPayload((value as { send?: unknown } | undefined)?.send) ? value : fallback(value);
  threads.registerSerializer({ serialize: convert, deserialize: convert });
  return threads;
}
