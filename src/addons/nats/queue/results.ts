import { dropHeld, emitHeld, Held } from '../../../base/interop/held.js';
import { isThenable } from '../../../base/interop/is-thenable.js';
import type { OpenSource } from '../../../base/types/source.js';
import type { MiddlewareSession, ResultConsumer, StreamOptions } from '../../../pool/extension.js';
import { withNext } from '../../../pool/extension.js';
import { Message } from './delivery.js';

/** Attaches a ticket to each result, from which the queue learns that the consumer has processed or dropped it. */
export function trackResults(open: OpenSource<unknown>, options: StreamOptions): MiddlewareSession {
  /** Results that have not reached the consumer or its buffer. */
  const inTransit = new Set<unknown>();
  let isOver = false;
  const hold = (value: unknown, task: unknown): unknown => {
    // Without `withPayload`, a solver may add child tasks, which are not messages.
    if (!(task instanceof Message)) return value;
    const held = new Held(value, Message.deliveryOf(task).claim.join(undefined));
    if (isOver) return dropHeld(held);
    inTransit.add(held);
    return held;
  };
  const processResult = (result: unknown, task: unknown): unknown => {
    if (!options.processResult) return hold(result, task);
    const value = options.processResult(result, task);
    return isThenable(value) ? Promise.resolve(value).then((saved) => hold(saved, task)) : hold(value, task);
  };
  return {
    open,
    sink(make, target, events) {
      if (!options.onOutcome) return make(target, options, events);
      const sink = make(ticketed(target, inTransit), { ...options, processResult }, events);
      const finish = sink.finish.bind(sink);
      sink.finish = (done) =>
        finish(() => {
          isOver = true;
          inTransit.forEach(dropHeld);
          inTransit.clear();
          done();
        });
      return sink;
    },
  };
}

function ticketed(target: ResultConsumer, inTransit: Set<unknown>): ResultConsumer {
  if (target.expects === 'pulled values') {
    const loop = target.consumer;
    return {
      expects: target.expects,
      consumer: {
        attach: (buffer) => loop.attach(Object.assign(buffer, { holds: true })),
        arrived: () => loop.arrived(),
        skips(held) {
          inTransit.delete(held);
          return false;
        },
      },
    };
  }
  const { consumer } = target;
  const { outlet } = consumer;
  return {
    expects: target.expects,
    consumer: withNext(consumer, (held) => {
      inTransit.delete(held);
      emitHeld(held, outlet, consumer);
    }),
  };
}
