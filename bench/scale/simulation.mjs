// Virtual time for very many timers, and a stopwatch for the controller's share of the work.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { asapScheduler, asyncScheduler, Subscription } from 'rxjs';
import { importSource } from '../sources.mjs';

const { Heap } = await importSource('base/collections/heap');

/** Unlike the time of a clock, it does not grow while other programs have the processor. */
function processorMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Takes over the schedulers of RxJS for the rest of the process. Its `TestScheduler` sorts all timers for each new one. */
export class Simulation {
  now = 0;
  /** Processor time that the controller has used. */
  controllerMs = 0;
  #timers = new Heap(
    (a, b) => (a.at - b.at || a.serial - b.serial) < 0,
    () => {},
  );
  #serial = 0;

  constructor() {
    for (const scheduler of [asyncScheduler, asapScheduler])
      Object.assign(scheduler, { now: () => this.now, schedule: (work, ms) => this.schedule(work, ms) });
  }

  schedule(work, ms = 0) {
    const handle = new Subscription();
    this.#timers.push({ at: this.now + Math.ceil(Math.max(ms, 0)), serial: this.#serial++, work, handle });
    return handle;
  }

  /** Lets time pass until `isOver` says so, or for `ms` at most. */
  async run(ms, isOver = () => false) {
    const end = this.now + ms;
    while (!isOver() && this.#timers.peek()?.at <= end) {
      this.now = this.#timers.peek().at;
      while (this.#timers.peek()?.at === this.now) {
        const { work, handle } = this.#timers.pop();
        if (!handle.closed) work();
      }
      // First the promises of the solvers. What runs in the next turn is the controller, which reads its scheduler.
      await new Promise((resolve) => process.nextTick(resolve));
      const before = processorMs();
      await nextTurn();
      this.controllerMs += processorMs() - before;
    }
  }

  /** Returns `work`, with its time counted as that of the controller. */
  timed =
    (work) =>
    (...args) => {
      const before = processorMs();
      work(...args);
      this.controllerMs += processorMs() - before;
    };

  /** Returns a connection for the controller: all that the broker or a timer calls is timed. */
  timedConnection({ connector }) {
    const timedCallbacks = (object) =>
      new Proxy(object, {
        get: (_, name) => {
          if (typeof object[name] !== 'function') return object[name];
          if (name === 'stream') return (...args) => timedCallbacks(object.stream(...args));
          return (...args) => object[name](...args.map((arg) => (typeof arg === 'function' ? this.timed(arg) : arg)));
        },
      });
    return {
      connector: {
        ...connector,
        clock: { now: () => this.now, schedule: (work, ms) => this.schedule(this.timed(work), ms) },
        connect: (client) =>
          connector.connect({ ...client, connected: (broker) => client.connected(timedCallbacks(broker)) }),
      },
    };
  }
}
