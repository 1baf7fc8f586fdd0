import { discard, snapshotWithTransfer } from '#codec';
import { toTransfer, unwrapTransfer, type Wrapped, withTransfer } from '../base/interop/transfer-descriptor.js';
import type { CloneRoot } from '../base/serialization/clone-error.js';
import { encodeWith, type Serializer } from '../base/serialization/serializer.js';
import type { CloneRules } from '../base/serialization/value-format.js';
import type { TransferList } from '../base/types/transfer-list.js';

/**
 * Marks a result, or a task of `exposeScheduler`, so that parts of it are transferred to the main thread instead of
 * being copied.
 *
 * @param value - the result or the task.
 * @param list - the objects to transfer: array buffers, ports or streams. Do not use them afterwards. Transfer is
 *   best-effort: buffers below 128 KiB are copied, and so are views that cover less than half of their buffer, and
 *   everything that is sent to another process.
 * @returns a wrapper around `value`. The solver must return it, or the scheduler yield it, directly. It has the type of
 *   `value`, so the result type does not change.
 * @example
 * {@includeCode ../../docs/snippets/guides/invert.worker.ts}
 */
export function transfer<T>(value: T, list: TransferList): T {
  return withTransfer(value, list) as T;
}

/** Like `transfer`, for a value that must not be encoded again. */
const encoded = ({ value, list }: Wrapped): Wrapped =>
  Object.assign(withTransfer(value, list) as Wrapped, { isEncoded: true as const });

/** Like `snapshot`, for a result that may be wrapped by `transfer`. Its transfer list is transferred immediately. */
export function snapshotResult(
  root: CloneRoot,
  result: unknown,
  rules: CloneRules & { readonly serializer: Serializer | undefined },
): unknown {
  const { value: given, list } = unwrapTransfer(result) ?? { value: result };
  const value = encodeWith(rules.serializer, given);
  const transferred = rules.remote ? undefined : toTransfer(list);
  try {
    if (transferred) return encoded(snapshotWithTransfer(root, value, rules, transferred));
  } catch {
    // If the transfer fails, fall back to copying, which reports any value that cannot be cloned.
  }
  return encoded(snapshotWithTransfer(root, value, rules));
}

/** Closes the media that a result would have transferred, if it is not sent after all. */
export const discardResult = (result: unknown): void => discard(unwrapTransfer(result)?.list);
