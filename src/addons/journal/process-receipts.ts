import { isThenable } from '../../base/interop/is-thenable.js';

/**
 * Lets `processResult` see the result instead of the receipt that it travels in. What it returns goes on in the same
 * receipt, so a result counts as taken only when it was processed.
 */
export const processReceipts =
  (process: (result: unknown, task: unknown) => unknown) =>
  (given: unknown, task: unknown): unknown => {
    const receipt = given as { value: unknown };
    const processed = process(receipt.value, task);
    const withValue = (value: unknown): unknown => Object.assign(receipt, { value });
    return isThenable(processed) ? Promise.resolve(processed).then(withValue) : withValue(processed);
  };
