import type { TransferList } from '../base/contract/transfer-list.js';
import { TRANSFER, withTransfer } from '../base/interop/moved-value.js';
import type { CloneRoot } from '../base/serialization/clone-error.js';
import { pack, snapshot, toMove, unpack } from '../base/serialization/pack-values.js';
import { encodeWith, type Serializer } from '../base/serialization/serializer.js';
import type { CloneRules } from '../base/serialization/value-format.js';

/** What `transfer` returns. */
export interface Wrapped {
  readonly value: unknown;
  readonly list: TransferList;
  /** The value has been through the serializer, if there is one. */
  readonly isEncoded?: true;
}

/**
 * Marks a result, or a task of `exposeScheduler`, so that parts of it move to the main thread instead of being copied.
 *
 * @param value - the result or the task.
 * @param list - the objects to transfer: array buffers, ports or streams. Do not use them afterwards. Moving is a wish: buffers
 * below 128 KiB are copied, and so are views that cover less than half of their buffer, and everything that leaves a process.
 * @returns a wrapper around `value`. The solver must return it, or the scheduler yield it, directly. It has the type of `value`, so the result type does not change.
 * @example
 * {@includeCode ../../docs/snippets/guides/invert.worker.ts}
 */
export function transfer<T>(value: T, list: TransferList): T {
  return withTransfer(value, list) as T;
}

/** The wrapper made by `transfer`; undefined for any other value. */
export function unwrapTransfer(result: unknown): Wrapped | undefined {
  return (result as { [TRANSFER]?: true } | null | undefined)?.[TRANSFER] ? (result as Wrapped) : undefined;
}

/** Like `transfer`, for a value that must not be encoded again. */
const encoded = (value: unknown, list: TransferList): Wrapped =>
  Object.assign(withTransfer(value, list) as Wrapped, { isEncoded: true as const });

/** Like `snapshot`, for a result that may be wrapped by `transfer`. What it moves is taken now. */
export function snapshotResult(
  root: CloneRoot,
  result: unknown,
  rules: CloneRules & { readonly serializer: Serializer | undefined },
): unknown {
  const { value: given, list } = unwrapTransfer(result) ?? { value: result };
  const value = encodeWith(rules.serializer, given);
  const moved = rules.remote ? undefined : toMove(list);
  try {
    if (moved) {
      const packed = pack(value, rules, moved, root);
      // A buffer that cannot move would be copied, even if the value does not need it.
      const needed = moved.filter((item) => (packed as unknown[]).includes(item));
      const [message, taken] = structuredClone([packed, needed] as const, { transfer: moved as never });
      return encoded(unpack(message), taken);
    }
  } catch {
    // What cannot be moved is copied. What cannot be copied either is named by that.
  }
  const copy = snapshot(root, value, rules);
  return rules.serializer ? encoded(copy, []) : copy;
}
