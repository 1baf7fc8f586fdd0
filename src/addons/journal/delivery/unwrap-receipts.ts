import { emitHeld, isHeld } from '../../../base/interop/held.js';
import { isThenable } from '../../../base/interop/is-thenable.js';
import type { ResultConsumer, StreamOptions } from '../../../pool/extension.js';
import { withNext } from '../../../pool/extension.js';
import { type DeliveryTracker, Receipt } from './delivery-tracker.js';

type Loop = Extract<ResultConsumer, { expects: 'pulled values' }>['consumer'];

/** Returns a consumer that accepts receipts, and passes their values to `target`. */
export function unwrapForConsumer(target: ResultConsumer, tracker: DeliveryTracker): ResultConsumer {
  if (target.expects === 'pulled values') return { ...target, consumer: unwrapForLoop(target.consumer, tracker) };
  const { consumer } = target;
  const emit = (receipt: Receipt): void => {
    if (receipt.isDuplicate) tracker.acknowledge(receipt);
    else emitHeld(tracker.handOver(receipt, receipt.value), consumer.outlet, consumer);
  };
  return { ...target, consumer: withNext(consumer, (receipt) => emit(receipt as Receipt)) };
}

/** Returns the options with callbacks that accept receipts. Only `onOutcome` is called for duplicates. */
export function unwrapForCallbacks(options: StreamOptions, tracker: DeliveryTracker): StreamOptions {
  const { processResult, deadLetters, onOutcome } = options;
  return {
    ...options,
    processResult:
      processResult &&
      ((value, task) => {
        const receipt = value as Receipt;
        if (receipt.isDuplicate) return receipt;
        const processed = processResult(receipt.value, task);
        const withValue = (value: unknown): Receipt => Object.assign(receipt, { value });
        return isThenable(processed) ? Promise.resolve(processed).then(withValue) : withValue(processed);
      }),
    deadLetters: deadLetters && {
      next: (letter) => tracker.replayedFailures.get(letter.error)?.isDuplicate || deadLetters.next(letter),
    },
    onOutcome:
      onOutcome &&
      ((outcome) => {
        const receipt = outcome.status === 'done' && outcome.value;
        return onOutcome(receipt instanceof Receipt ? Object.assign(outcome, { value: receipt.original }) : outcome);
      }),
  };
}

const unwrapForLoop = (loop: Loop, tracker: DeliveryTracker): Loop => ({
  attach(buffer) {
    tracker.buffer = buffer;
    loop.attach({
      holds: true,
      get size() {
        return buffer.size;
      },
      take: () => tracker.takeFrom(buffer),
      clear() {
        buffer.clear();
        tracker.onChange();
      },
    });
  },
  arrived: () => loop.arrived(),
  skips(value) {
    const receipt = (isHeld(value) ? value.value : value) as Receipt;
    if (!receipt.isDuplicate) return false;
    tracker.acknowledge(receipt);
    if (isHeld(value)) value.ticket.release(true);
    return true;
  },
});
