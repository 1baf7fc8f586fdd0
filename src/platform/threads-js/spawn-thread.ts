import type { TransferList } from '../../base/types/transfer-list.js';
import type { RawThread } from '../platform-types.js';
import type { Threads } from './threads-api.js';

/** Exchanges frames with a thread that has called `expose` of threads.js. */
export interface Connection {
  /** Sends a frame. Throws, and sends nothing, if it cannot be cloned. */
  post(frame: unknown, transfer?: TransferList): void;
  /** Must be called with each message of the thread. */
  handleMessage(data: unknown): void;
  terminate(): Promise<void>;
}

type Listener = (event: { readonly data: unknown }) => void;

/** The longest delay of `setTimeout`. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * Connects to a thread with `spawn` of threads.js. Each frame to the thread is a call, and all frames from it are the
 * values of one Observable. threads.js does not notice when a thread fails or exits, so the caller must watch for that.
 *
 * @param init - the message that `expose` has sent. If `spawn` were called before it arrived, its timer could not be
 * cancelled, and would keep the process alive after a failed start.
 */
export async function spawnThread(
  { spawn, Thread, Transfer }: Threads,
  thread: RawThread,
  init: unknown,
  receive: (frame: unknown) => void,
): Promise<Connection> {
  // There is one listener at a time: first that of `spawn`, then that of the Observable.
  let listener: Listener | undefined;
  const postErrors: unknown[] = [];
  const worker = {
    addEventListener(_type: 'message', added: Listener): void {
      listener = added;
    },
    removeEventListener(): void {
      listener = undefined;
    },
    postMessage(message: unknown, transfer: TransferList): void {
      try {
        thread.post(message, transfer);
      } catch (error) {
        // threads.js would turn this into a rejection, but the pool must know at once that the batch was not sent.
        postErrors.push(error);
      }
    },
    terminate: () => thread.terminate(),
  };
  const handleMessage = (data: unknown): void => listener?.({ data });

  const spawning = spawn(worker, { timeout: MAX_TIMEOUT_MS });
  handleMessage(init);
  const remote = await spawning;
  remote.rearguardFrames().subscribe((payload) => receive(payload.rearguardFrame));
  return {
    post(frame, transfer) {
      const payload = { rearguardFrame: frame };
      // The call is not awaited, so threads.js adds no listener for it and retains nothing.
      remote.rearguardSend(transfer ? Transfer(payload, transfer) : payload);
      if (postErrors.length > 0) throw postErrors.pop();
    },
    handleMessage,
    terminate: () => Thread.terminate(remote),
  };
}
