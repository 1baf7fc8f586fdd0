import { encodeError } from '../base/protocol/encode-error.js';
import type { StartFrame } from '../base/protocol/handshake.js';
import type { Control, WorkerChannel } from './platform-types.js';
import type { Notice } from './thread-notices.js';

/**
 * Returns the receiver for the frames of a thread or process. The first frame starts it in one of its roles, and that
 * role gets all later frames.
 */
export function acceptStart(control: Control, transport: Omit<WorkerChannel, 'listen'>): (frame: unknown) => void {
  const notify = (rearguard: Notice): void => transport.post({ rearguard });
  const channel: WorkerChannel = {
    ...transport,
    listen(listener) {
      receive = listener;
    },
  };
  let receive = (message: unknown): void => {
    const frame = message as StartFrame;
    try {
      if (frame.type === 'connect')
        notify({ type: 'started', heapLimitMb: control.connect(channel, frame.workerInit) });
      else if (frame.type === 'schedule') {
        control.schedule(channel, frame.data, frame.reportsCloneLoss);
        notify({ type: 'started' });
      }
    } catch (error) {
      notify({ type: 'start-failed', error: encodeError(error) });
    }
  };
  return (frame) => receive(frame);
}
