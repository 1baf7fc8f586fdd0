import { ArrayQueue } from '../base/collections/array-queue.js';
import { dropHeld } from '../base/interop/held.js';
import { rxjsClock } from '../platform/clocks.js';
import type { PullingConsumer, SinkEvents, ValueOutput } from './result-sink.js';

/** While more results wait, taken results are reported in groups: the capacity divided by this, up to `MAX_GROUP`. */
const GROUPS = 16;
const MAX_GROUP = 64;
/** A slow consumer is reported at each result, so that the scheduler sees steady demand. */
const MAX_GROUP_MS = 50;

/**
 * Creates a buffer in which results wait until the consumer takes them. They count against `resultCapacity` until then,
 * so the buffer never holds more. Results in the buffer can still be taken after the end.
 *
 * If the consumer is slower than the workers, taken results are reported in groups. A report for each result would make
 * room for one task at a time, and each task would travel in a message of its own.
 */
export function pullBuffer(
  consumer: PullingConsumer,
  events: Pick<SinkEvents, 'consumed'>,
  capacity: number,
): ValueOutput {
  const buffer = new ArrayQueue<unknown>();
  const groupSize = Math.min(MAX_GROUP, Math.ceil(capacity / GROUPS));
  let unreported = 0;
  let reportedAt = rxjsClock.now();
  // Results that the consumer takes during `arrived` are reported by the return value of `emit`.
  let arriving = false;
  let taken = 0;
  const report = (): void => {
    // Report at once if the buffer is empty: the consumer may wait for a result that needs this room.
    const now = rxjsClock.now();
    if (++unreported < groupSize && buffer.size > 0 && now - reportedAt < MAX_GROUP_MS) return;
    reportedAt = now;
    const count = unreported;
    unreported = 0;
    events.consumed(count);
  };
  consumer.attach({
    get size() {
      return buffer.size;
    },
    take() {
      const value = buffer.take();
      if (arriving) taken++;
      else report();
      return value;
    },
    clear: () => buffer.takeUpTo(Infinity).forEach(dropHeld),
  });
  return {
    closed: false,
    emit(value) {
      if (consumer.skips?.(value)) return 1;
      buffer.push(value);
      arriving = true;
      taken = 0;
      consumer.arrived();
      arriving = false;
      if (buffer.size > 0) return taken;
      const count = taken + unreported;
      unreported = 0;
      return count;
    },
  };
}
