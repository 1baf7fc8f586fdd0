import { announce, type Claim } from '../../../base/interop/claim.js';
import { Held } from '../../../base/interop/held.js';
import type { Consumer, ResultConsumer } from '../../../pool/extension.js';
import { Receipt, type TakenOutcomes } from '../taken-outcomes.js';

type Loop = Extract<ResultConsumer, { wanted: 'pulled values' }>['consumer'];
type Outcomes = Extract<ResultConsumer, { wanted: 'outcomes' }>['consumer'];

/**
 * Returns the consumer as the sink sees it: it gets receipts, and passes on what is in them. A consumer of values may
 * also get results without one, if it gets them at once and in order.
 */
export function receiptConsumer(target: ResultConsumer, taken: TakenOutcomes): ResultConsumer {
  if (target.wanted === 'pulled values') return { ...target, consumer: loop(target.consumer, taken) };
  if (target.wanted === 'values') return { ...target, consumer: values(target.consumer, taken) };
  return { ...target, consumer: outcomes(target.consumer, taken) };
}

const loop = (consumer: Loop, taken: TakenOutcomes): Loop => ({
  attach(buffer) {
    taken.buffer = buffer;
    consumer.attach({
      holds: true,
      get size() {
        return buffer.size;
      },
      take() {
        taken.passing();
        const receipt = buffer.take() as Receipt;
        const held = new Held(receipt.value, taken.claim(receipt.outcome));
        taken.reached(receipt, false);
        return held;
      },
      clear() {
        buffer.clear();
        taken.changed();
      },
    });
  },
  arrived: () => consumer.arrived(),
  skips(given) {
    const { wasTaken } = given as Receipt;
    if (wasTaken) taken.reached(given as Receipt, false);
    return wasTaken;
  },
});

function values(consumer: Consumer<unknown>, taken: TakenOutcomes): Consumer<unknown> {
  const emitter = new Emitter(consumer, taken);
  return {
    get closed() {
      return consumer.closed;
    },
    outlet: consumer.outlet,
    keep: (given) => (given instanceof Receipt ? given : new Receipt(given, taken.holdNext())),
    next(given) {
      if (given instanceof Receipt) return emitter.emitFor(given, given.value);
      const claim = emitter.emit(given, taken.expected);
      if (!claim) return void taken.expected++;
      taken.holdNext();
      claim.release(true);
    },
  };
}

function outcomes(consumer: Outcomes, taken: TakenOutcomes): Outcomes {
  const emitter = new Emitter(consumer, taken);
  return {
    get closed() {
      return consumer.closed;
    },
    outlet: consumer.outlet,
    keep: (given) => given,
    next(given) {
      if (given.status === 'cancelled') return consumer.next(given);
      const receipt = (given.status === 'done' ? given.value : given.error) as Receipt;
      emitter.emitFor(receipt, { ...given, [given.status === 'done' ? 'value' : 'error']: receipt.value });
    },
  };
}

/** Emits results to a subscriber. A result gets a ticket only if a later stage asks for one. */
class Emitter {
  private readonly consumer: Consumer<unknown>;
  private readonly taken: TakenOutcomes;
  /** The result that is being emitted. */
  private outcome: Receipt['outcome'] | undefined;
  private claim: Claim | undefined;

  constructor(consumer: Consumer<unknown>, taken: TakenOutcomes) {
    this.consumer = consumer;
    this.taken = taken;
    consumer.outlet.hold = (earlier) => {
      if (this.outcome === undefined) return earlier;
      this.claim ??= taken.claim(this.outcome);
      return this.claim.join(earlier);
    };
  }

  /** Returns the ticket of the result if it has one. The caller must release it. */
  emit(value: unknown, outcome: Receipt['outcome']): Claim | undefined {
    const { consumer, outcome: outerOutcome, claim: outerClaim } = this;
    this.taken.passing();
    this.outcome = outcome;
    this.claim = undefined;
    announce(consumer.outlet);
    consumer.next(value);
    const { claim } = this;
    this.outcome = outerOutcome;
    this.claim = outerClaim;
    return claim;
  }

  emitFor(receipt: Receipt, value: unknown): void {
    const claim = receipt.wasTaken ? undefined : this.emit(value, receipt.outcome);
    claim?.release(true);
    this.taken.reached(receipt, !claim);
  }
}
