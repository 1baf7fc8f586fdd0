// A Subject breaks the chain of subscribers, but it passes subscriptions and values on synchronously. So the call stack
// still tells which stage is on its other side.
import type { Connection, Producer } from '../base/types/pipeline.js';

type OnConnection = (connection: Connection) => void;

let emitting: Producer | undefined;
let subscribing: OnConnection | undefined;

/** Returns the producer whose emission has led to this call, if any. */
export const emittingProducer = (): Producer | undefined => emitting;

/** Tells the stage whose subscription has led to this call, if any, that it has started a producer. */
export const reportConnection: OnConnection = (connection) => subscribing?.(connection);

/** Runs `work` as an emission of this producer, or as the work of none. */
export const emitAs = (producer: Producer | undefined, work: () => void): void => run(producer, undefined, work);

/** Runs `subscribe`, and reports the producers that it starts. */
export const subscribeAs = (started: OnConnection, subscribe: () => void): void => run(undefined, started, subscribe);

function run(producer: Producer | undefined, started: OnConnection | undefined, work: () => void): void {
  const outerEmitting = emitting;
  const outerSubscribing = subscribing;
  emitting = producer;
  subscribing = started;
  try {
    work();
  } finally {
    emitting = outerEmitting;
    subscribing = outerSubscribing;
  }
}
