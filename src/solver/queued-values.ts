// Values that an Observable in a worker has emitted, and that have to wait before they are sent.

import { sizeOf, snapshotWithTransfer } from '#codec';
import type { CloneRoot } from '../base/serialization/clone-error.js';
import { encodeWith, type Serializer } from '../base/serialization/serializer.js';
import { toTransfer, unwrapTransfer, type Wrapped, withTransfer } from '../base/serialization/transfer.js';
import type { CloneRules } from '../base/serialization/value-format.js';

/** How values are encoded and cloned. */
export type SendRules = CloneRules & { readonly serializer?: Serializer | undefined };

/** The memory that a queue needs for each value. */
const ENTRY_BYTES = 32;

/**
 * Encodes and copies a value that has to wait, so that its producer may reuse what it has emitted. If it is wrapped by
 * `transfer`, the listed objects move into the copy at once.
 *
 * @param root - what a clone error calls the value
 */
export function snapshotForQueue(root: CloneRoot, emitted: unknown, rules: SendRules): unknown {
  const { value: given, list } = unwrapTransfer(emitted) ?? { value: emitted };
  const value = encodeWith(rules.serializer, given);
  // Nothing can be transferred to another process or machine.
  const transferred = rules.remote ? undefined : toTransfer(list);
  try {
    if (transferred) return markEncoded(snapshotWithTransfer(root, value, rules, transferred));
  } catch {
    // If the transfer fails, fall back to copying, which reports any value that cannot be cloned.
  }
  return markEncoded(snapshotWithTransfer(root, value, rules));
}

export const queuedBytesOf = (emitted: unknown): number =>
  sizeOf((unwrapTransfer(emitted) ?? { value: emitted }).value) + ENTRY_BYTES;

/** Like `transfer`, for a value that must not be encoded again. */
const markEncoded = ({ value, list }: Wrapped): Wrapped =>
  Object.assign(withTransfer(value, list) as Wrapped, { isEncoded: true as const });
