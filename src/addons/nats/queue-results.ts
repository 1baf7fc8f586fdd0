import type { Ticket } from '../../base/contract/pipeline.js';
import { dropHeld, emitHeld, Held } from '../../base/interop/held.js';
import { isThenable } from '../../base/interop/is-thenable.js';
import type { JournalSession, ResultConsumer, StreamDefinition } from '../../pool/extension.js';

/**
 * Returns a run whose results carry a ticket of their task, as those of a journal do. So the queue learns when the
 * consumer is done with a result, or has dropped it.
 */
export function ticketedRun(
  { open, options }: StreamDefinition,
  ticketOf: (task: unknown) => Ticket | undefined,
): JournalSession {
  /** Results that have not reached the consumer or its buffer. */
  const underWay = new Set<unknown>();
  let isOver = false;
  const hold = (value: unknown, task: unknown): unknown => {
    const ticket = ticketOf(task);
    if (!ticket) return value;
    const held = new Held(value, ticket);
    if (isOver) return dropHeld(held);
    underWay.add(held);
    return held;
  };
  const processResult = (result: unknown, task: unknown): unknown => {
    if (!options.processResult) return hold(result, task);
    const value = options.processResult(result, task);
    return isThenable(value) ? Promise.resolve(value).then((saved) => hold(saved, task)) : hold(value, task);
  };
  return {
    open,
    join: () => undefined,
    sink(make, target, events) {
      if (target.wanted === 'outcomes' || !options.onOutcome) return make(target, options, events);
      const sink = make(ticketed(target, underWay), { ...options, processResult }, events);
      const finish = sink.finish.bind(sink);
      sink.finish = (done) =>
        finish(() => {
          isOver = true;
          underWay.forEach(dropHeld);
          underWay.clear();
          done();
        });
      return sink;
    },
  };
}

function ticketed(target: Exclude<ResultConsumer, { wanted: 'outcomes' }>, underWay: Set<unknown>): ResultConsumer {
  if (target.wanted === 'pulled values') {
    const loop = target.consumer;
    return {
      wanted: target.wanted,
      consumer: {
        attach: (buffer) => loop.attach(Object.assign(buffer, { holds: true })),
        arrived: () => loop.arrived(),
        skips(held) {
          underWay.delete(held);
          return false;
        },
      },
    };
  }
  const { consumer } = target;
  const { outlet } = consumer;
  return {
    wanted: target.wanted,
    consumer: {
      get closed() {
        return consumer.closed;
      },
      outlet,
      // After an error, what waits goes back to the queue and not to a stage that would drop it.
      keep: (held) => held,
      next(held) {
        underWay.delete(held);
        emitHeld(held, outlet, consumer);
      },
    },
  };
}
