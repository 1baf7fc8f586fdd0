import type { TransferList } from '../base/contract/transfer-list.js';
import { TRANSFER, withTransfer } from '../base/interop/moved-value.js';
import type { CloneRoot } from '../base/serialization/clone-error.js';
import { pack, snapshot, toMove, unpack } from '../base/serialization/pack-values.js';
import type { CloneRules } from '../base/serialization/value-format.js';

interface WithTransfer {
  readonly value: unknown;
  readonly list: TransferList;
  readonly [TRANSFER]: true;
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
export function unwrapTransfer(result: unknown): { readonly value: unknown; readonly list: TransferList } | undefined {
  return (result as Partial<WithTransfer> | null | undefined)?.[TRANSFER] ? (result as WithTransfer) : undefined;
}

/** Like `snapshot`, for a result that may be wrapped by `transfer`. What it moves is taken now, and stays wrapped. */
export function snapshotResult(root: CloneRoot, result: unknown, rules: CloneRules): unknown {
  const { value, list } = unwrapTransfer(result) ?? { value: result };
  const moved = rules.remote ? undefined : toMove(list);
  if (!moved) return snapshot(root, value, rules);
  try {
    const packed = pack(value, rules, moved);
    // A buffer that cannot move would be copied, even if the value does not need it.
    const needed = moved.filter((item) => (packed as unknown[]).includes(item));
    const [message, taken] = structuredClone([packed, needed] as const, { transfer: moved as never });
    return transfer(unpack(message), taken);
  } catch {
    // What cannot be moved is copied. What cannot be copied either is named by that.
    return snapshot(root, value, rules);
  }
}
