import type { CheckedSolveOptions } from '../../../pool/extension.js';
import { processReceipts } from '../process-receipts.js';
import { Receipt } from '../taken-outcomes.js';

type Options = CheckedSolveOptions<unknown, unknown>;

/**
 * Returns the options with functions that see what is in a receipt. Only `onOutcome` hears of a receipt that was taken
 * before, and of the errors in `takenBefore`.
 */
export function receiptHooks(options: Options, takenBefore: WeakSet<object>): Options {
  const { processResult, deadLetters, onOutcome } = options;
  const process = processResult && processReceipts(processResult);
  if (!onOutcome) return { ...options, processResult: process };
  return {
    ...options,
    processResult: process && ((given, task) => ((given as Receipt).wasTaken ? given : process(given, task))),
    deadLetters: deadLetters && { next: (letter) => takenBefore.has(letter.error) || deadLetters.next(letter) },
    onOutcome(outcome) {
      const receipt = outcome.status === 'done' && outcome.value;
      return onOutcome(receipt instanceof Receipt ? Object.assign(outcome, { value: receipt.original }) : outcome);
    },
  };
}
