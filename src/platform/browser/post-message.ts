import { DEVELOPMENT } from '#development';
import type { TransferList } from '../../base/types/transfer-list.js';
import type { TransferPort } from '../post-with-transfer.js';
import { warnOnce } from './console-warnings.js';

/** Posts a frame. If one of its buffers cannot be transferred, they are copied. Throws if the frame cannot be cloned. */
export function postMessage(port: TransferPort, frame: unknown, transfer?: TransferList): void {
  try {
    port.postMessage(frame, transfer);
  } catch (error) {
    // A detached buffer stays on the list, because that is a mistake which must be reported.
    const rest = transfer?.filter((item) => !(item instanceof ArrayBuffer && item.byteLength > 0));
    if (rest?.length === transfer?.length) throw error;
    port.postMessage(frame, rest);
    if (DEVELOPMENT) {
      warnOnce(
        'REARGUARD_COPIED',
        () =>
          'A buffer was copied because it cannot be transferred, like WebAssembly memory. Take it off the transfer list.',
      );
    }
  }
}
