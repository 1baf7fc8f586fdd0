// Takes tickets through the plain operators between two stages, by one rule that recognizes no operator:
//
//   An operator keeps the tickets of what it receives until it next emits, and all that it emits for a value carries
//   that value's ticket. All that it emits on completion carries the tickets that it has kept until then. What it
//   still keeps when it is cut off is not acknowledged.
//
// To see what operators receive and emit, each subscriber (●) of the chain is wrapped:
//
//   outlet ─► ● ─► concatAll() ─► ● ─► bufferCount(2) ─► ● ─► inlet
//             [a1, a2, a3]        a1, a2, a3             [a1, a2] has the ticket of a, which is also kept for a3
//             [b1]                b1                     [a3, b1] has the tickets of a and b
//
// The rule needs operators that emit only while they receive a value or a completion, or that emit a whole buffer, as
// `bufferTime` does. Any other ends the job with an `UnsafePipeError`. The rule still fails for a synchronous operator
// that has a value left after it has emitted, such as `pairwise`.

import { isInner, teardownsOf } from '../rxjs-internals.js';
import { connectionOf } from '../subscriber-chain.js';
import type { ChainSubscriber, Connection, InletHandle, Ticket } from '../types.js';
import { isAtRisk, refusal, WAITING_OPERATOR } from './unsafe-pipe.js';

const SENDER = Symbol.for('rearguard.sender');
const INPUT = Symbol.for('rearguard.input');

/** A wrapped subscriber, as the input of an operator. */
interface Input {
  state: 'open' | 'failed' | 'completed';
}

interface Tagged {
  [SENDER]?: Operator;
  [INPUT]?: Input;
}

/** The tickets in one operator. */
class Operator {
  /** One ticket for all that it has received since it last emitted. */
  kept: Ticket | undefined;
  /** The input through which the values of `kept` came. */
  keeper: Input | undefined;
  /** The ticket of the value that it is handling right now. */
  passing: Ticket | undefined;
  /** The latest value that it has received since it last emitted. */
  lastValue: unknown;
  hasEmitted = false;
  /** A shutdown has cut its input short. */
  isCutShort = false;

  /** Adds the ticket of an arriving value to `kept`. */
  keep(ticket: Ticket, input: Input): void {
    this.kept = ticket.join(this.kept);
    this.keeper = input;
  }

  /** Takes its tickets away. Returns them as one, together with an `earlier` one. The caller must release that. */
  take(earlier?: Ticket): Ticket | undefined {
    const { kept } = this;
    this.kept = undefined;
    this.lastValue = undefined;
    if (!kept || !earlier) return kept ?? earlier;
    // `kept` has usually just received `earlier`, and then stays as it is.
    const combined = earlier.join(kept);
    earlier.release(true);
    return combined;
  }
}

/** The operator that is handling a value or a completion right now. If calls nest, it is the innermost. */
let running: Operator | undefined;

/** Returns the operator that emits to a subscriber. That of an inlet only holds the ticket of the arriving value. */
function senderTo(target: object): Operator {
  (target as Tagged)[SENDER] ??= new Operator();
  return (target as Tagged)[SENDER] as Operator;
}

/**
 * Whether an emitted value is the `last` one that its operator has received, or a buffer that ends with that. If `last`
 * is undefined, an empty buffer counts too.
 */
const endsWith = (value: unknown, last: unknown): boolean =>
  Object.is(value, last) || (Array.isArray(value) && Object.is(value.at(-1), last));

/** Returns the ticket of the value that is arriving at an inlet, if it has one. The caller holds it from now on. */
export const takeTicket = (inlet: InletHandle): Ticket | undefined => (inlet as Tagged)[SENDER]?.take();

/** Tells the operator that emits to this subscriber that its completion will not mean the end of the job. */
export function markCutShort(subscriber: ChainSubscriber): void {
  senderTo(subscriber).isCutShort = true;
}

/** Whether an operator of this connection keeps a ticket. */
export const keepsTickets = ({ chain }: Connection): boolean => chain.some((each) => (each as Tagged)[SENDER]?.kept);

/** Called before a value with a ticket is emitted into a chain. Makes tickets follow their values to the inlet. */
export function trackTickets(chain: readonly ChainSubscriber[], inlet: InletHandle): void {
  // If a subscriber was wrapped for an earlier value, of this chain or of one that is merged with it, so was the rest.
  for (let at = 0; chain[at] && !(chain[at] as Tagged)[INPUT]; at++) {
    wrap(chain[at] as ChainSubscriber, chain[at + 1], senderTo(chain[at + 1] ?? inlet));
  }
}

/**
 * Wraps a subscriber, so that tickets move with each value from the operator that emits to it, the `sender`, to the one
 * that receives with it.
 *
 * @param output - the subscriber to which the receiver emits. The inlet has none.
 */
function wrap(subscriber: ChainSubscriber, output: ChainSubscriber | undefined, receiver: Operator): void {
  const { next, error, complete } = subscriber;
  const sender = senderTo(subscriber);
  const input: Input = { state: 'open' };
  (subscriber as Tagged)[INPUT] = input;

  subscriber.next = (value) => {
    // Before the value moves on, look for an operator that may still hold an earlier value. There are three signs:
    // - The sender emits although it is not handling a value, as `zip` does when its other input emits.
    // - Another operator is running and keeps a ticket, so this value has passed it through a Subject, as in `window`.
    // - The receiver keeps a ticket from another of its inputs, so it waits for two jobs.
    // The first two are harmless if the sender emits all that it has, as `bufferTime` does.
    const outOfTurn = running === sender ? undefined : (sender.kept ?? running?.kept);
    const bypassed = outOfTurn && endsWith(value, sender.lastValue) ? undefined : outOfTurn;
    const leftBehind = bypassed ?? (receiver.keeper === input ? undefined : receiver.kept);
    if (isAtRisk(leftBehind)) {
      leftBehind.join().release(false);
      subscriber.error(refusal(WAITING_OPERATOR));
    }

    sender.hasEmitted = true;
    // This call holds `ticket` until it returns. `passing` only lends it to the calls in which the receiver emits.
    // The outlet is looked up for each value, because `catchError` connects another job to the same subscriber.
    const ticket = sender.take((connectionOf(subscriber)?.outlet.ticket ?? sender.passing)?.join());
    // RxJS drops a value for a subscriber that has closed, or is completing or failing.
    let isReceived = !subscriber.closed && input.state === 'open';
    if (ticket && isReceived) receiver.keep(ticket, input);

    // If the receiver starts anything for this value, that becomes the next teardown of its output.
    const teardowns = teardownsOf(output ?? subscriber);
    const { length } = teardowns;
    const { passing } = receiver;
    const outer = running;
    receiver.passing = ticket;
    receiver.lastValue = value;
    running = receiver;
    next.call(subscriber, value);
    running = outer;
    receiver.passing = passing;

    if (!output) {
      // The inlet has taken the ticket, unless it has dropped the value.
      receiver.take()?.release(false);
    } else if (teardowns[length]?.closed !== undefined && isAtRisk(ticket) && !isInner(subscriber)) {
      // The receiver has started a timer or a subscription for this value, which has not ended by itself. A teardown
      // that is a plain function is no sign of that: a pool adds one when it is closed.
      isReceived = false;
      // If the output has closed meanwhile, the rest of the value was cut off, as in `concatAll(), take(7)`. Otherwise
      // the value waits, as in `delay` and `concatMap(slow)`.
      if (!output.closed) output.error(refusal(WAITING_OPERATOR));
    }
    ticket?.release(isReceived);
  };

  subscriber.error = (thrown) => {
    input.state = 'failed';
    // If the sender is handling a value, as when `map` throws, a NATS queue counts the error against its tasks. But
    // `windowCount` also throws if the pipe has just ended.
    const isFailure = sender.passing && !subscriber.closed && sender.keeper?.state !== 'completed';
    sender.take(sender.passing?.join())?.release(false, isFailure ? { error: thrown } : undefined);
    error.call(subscriber, thrown);
  };

  subscriber.complete = () => {
    input.state = 'completed';
    // If the sender's input has completed, what it keeps was filtered out. Otherwise it is cut off, as by `takeUntil`.
    const left = sender.take();
    // If the receiver emits a value on completion, as in `ignoreElements(), endWith(total)`, that value may stand for
    // the filtered ones. So the receiver holds their ticket while it completes.
    const isLent = left && output && !receiver.kept;
    if (isLent) receiver.keep(left, input);
    left?.release(sender.keeper?.state === 'completed');
    // The receiver may emit several values now, as `takeLast` does. Each of them stands for all that it keeps.
    const { passing } = receiver;
    const held = receiver.kept?.join(passing?.join());
    // An operator that emits only now, as `reduce` does, stands for the whole job. So the next run needs it all again.
    const isPartial = receiver.isCutShort && !receiver.hasEmitted;
    const outer = running;
    receiver.passing = held ?? passing;
    running = receiver;
    complete.call(subscriber);
    running = outer;
    receiver.passing = passing;
    held?.release(!isPartial);
    if (isLent) receiver.take()?.release(true);
  };

  subscriber.add(() => sender.take()?.release(false));
}
