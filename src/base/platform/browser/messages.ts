// What a page and its workers both send: frames to each other, and warnings to the console.

import type { TransferList } from '../../../task.js';
import { postWithTransfer, type TransferPort } from '../../serialization/transfer.js';
import { createWarnOnce, type WarnOnce } from '../warn-once.js';

export const postMessage = (port: TransferPort, frame: unknown, transfer?: TransferList): void =>
  postWithTransfer(port, frame, transfer, warnOnce);

/** Writes a warning to the console. */
// biome-ignore lint/suspicious/noConsole: pages have no other place for warnings.
export const warn = (code: string, message: string): void => console.warn(`${code}: ${message}`);

/** Warns in the console about something that is allowed but rarely intended, once for each code and subject. */
export const warnOnce: WarnOnce = /* @__PURE__ */ createWarnOnce(warn);
