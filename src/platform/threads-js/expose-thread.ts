import { queueMicrotask } from '../../base/interop/real-timers.js';
import type { ThreadsJsMessage } from '../../base/interop/threads-js-messages.js';
import type { TransferPort } from '../post-with-transfer.js';
import { bypassSerializers, type Payload, type ThreadsWorker } from './threads-api.js';

/**
 * Connects this thread to `spawnThread`, with `expose` of threads.js.
 *
 * @param parent - the port that threads.js posts to
 * @returns a port for the frames to the main thread. It can be used once a frame has been received.
 */
export function exposeThread(
  threads: ThreadsWorker,
  parent: TransferPort,
  receive: (frame: unknown) => void,
): TransferPort {
  const { expose, Transfer } = bypassSerializers(threads);
  let emit: (payload: Payload) => void;
  dropAcknowledgements(parent);
  expose({
    rearguardSend(payload) {
      try {
        receive(payload.rearguardFrame);
      } catch (error) {
        // threads.js would only reject the call. The thread has to fail, or the tasks of this frame would never settle.
        queueMicrotask(() => {
          throw error;
        });
      }
    },
    // Unlike a Subject, this lets a DataCloneError reach the sender of the frame.
    rearguardFrames: () => ({
      subscribe(next) {
        emit = next;
      },
    }),
  });
  return {
    postMessage(frame, transfer) {
      const payload = { rearguardFrame: frame };
      emit(transfer ? Transfer(payload, transfer) : payload);
    },
  };
}

/**
 * threads.js reports the start and the end of every call. The pool awaits no call, so these two messages would only wake
 * the main thread. This also silences a threads.js worker that the worker file has imported, which rejects our calls.
 */
function dropAcknowledgements(parent: TransferPort): void {
  const post = parent.postMessage.bind(parent);
  parent.postMessage = (message, transfer) => {
    if (!isAcknowledgement(message ?? {})) post(message, transfer);
  };
}

/** Negative ids belong to `threadsJsCalls`, which needs all messages. */
const isAcknowledgement = ({ type, uid = 0, resultType, complete }: ThreadsJsMessage): boolean =>
  uid > 0 && (resultType === 'promise' || complete === true || type === 'error');
