// A stream as the consumer of a broker, such as a NATS queue.

import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { BrokerConsumer } from '../scheduler/types.js';
import type { StreamId } from '../task.js';
import type { StreamOptions } from './middleware.js';

/** Tells a broker how much a stream can take. */
export class StreamConsumer implements BrokerConsumer {
  private readonly id: StreamId;
  private readonly options: StreamOptions;
  private readonly dispatcher: Dispatcher;

  constructor(id: StreamId, options: StreamOptions, dispatcher: Dispatcher) {
    this.id = id;
    this.options = options;
    this.dispatcher = dispatcher;
  }

  get freeSlots(): number {
    const { tasks } = this;
    return tasks ? this.dispatcher.slots - tasks.inFlight - tasks.queue.ready : 0;
  }

  get backlog(): number {
    const { unconsumed = 0, order } = this.tasks ?? {};
    const { processResult, processConcurrency } = this.options;
    return Math.max(0, unconsumed - (order?.blocked ?? 0) - (processResult ? processConcurrency : 0));
  }

  returnQueued(): void {
    this.dispatcher.returnQueued(this.id);
  }

  get hasOutcomesTaken(): boolean {
    const { tasks } = this;
    return (
      tasks !== undefined && tasks.counters.done + tasks.counters.failed > tasks.unconsumed + tasks.pendingOutcomes
    );
  }

  get isAborted(): boolean {
    return this.options.signal?.aborted === true;
  }

  private get tasks() {
    return this.dispatcher.streams.get(this.id);
  }
}
