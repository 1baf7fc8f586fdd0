import { spawn, Transfer } from '#threads-js/spawn';
import type { TransferList } from '../../base/contract/transfer-list.js';
import type { Control } from '../../base/wire/handshake.js';
import type { RawThread } from '../platform-types.js';
import { type Envelope, noticeOf } from '../thread-notices.js';

/** The control module of a thread, as the main thread calls it. */
export type RemoteControl = {
  readonly [K in keyof Control]: (...args: Parameters<Control[K]>) => Promise<ReturnType<Control[K]>>;
};

/** The main-thread end of the control call. */
export interface ControlCall {
  /** Resolves once the thread has exposed its control module. It never settles if the thread does not. */
  readonly control: Promise<RemoteControl>;
  /** Takes a message of the thread. It ignores those that are not about the control call. */
  receive(data: unknown): void;
}

type Listener = (event: { readonly data: unknown }) => void;

/**
 * Waits until a thread exposes its control module with `exposeControl`. It uses threads.js, which ignores exits and
 * errors of threads, so the caller must watch for them. If the thread never answers, nothing is left behind.
 */
export function spawnControl(thread: Pick<RawThread, 'post'>): ControlCall {
  const listeners = new Set<Listener>();
  const worker = {
    addEventListener(type: string, listener: Listener): void {
      if (type === 'message') listeners.add(listener);
    },
    removeEventListener: (_type: string, listener: Listener) => void listeners.delete(listener),
    postMessage(message: unknown, transfer?: TransferList): void {
      const envelope: Envelope = { rearguard: { type: 'control', message } };
      thread.post(envelope, transfer);
    },
  };
  return {
    control: spawn(worker).then(withPromises),
    receive(data) {
      const notice = noticeOf(data);
      if (notice?.type !== 'control') return;
      for (const listener of [...listeners]) listener({ data: notice.message });
    },
  };
}

/** Marks an argument of a control method, so that it is moved to the thread instead of copied. */
export const moved = (port: object): unknown => Transfer(port, [port]);

/** Makes the methods return promises. Those of threads.js return objects whose `then` turns a rejection into a value. */
function withPromises(methods: Readonly<Record<string, (...args: unknown[]) => PromiseLike<void>>>): RemoteControl {
  const wrapped = Object.entries(methods).map(([name, call]) => [
    name,
    async (...args: unknown[]) => await call(...args),
  ]);
  return Object.fromEntries(wrapped) as RemoteControl;
}
