import type { OpenSource, SourceSink } from '../../../src/base/contract/source.js';
import type { Random } from './jitter-links.js';

/** A source over an array that also checks how the pool uses it. */
export interface TinySource {
  readonly open: OpenSource<unknown>;
  /** Number of tasks that it has delivered. */
  taken: number;
  /** Number of times it was released: at its end, or when it was closed earlier. */
  released: number;
  /** What the pool did that a source need not expect. */
  readonly complaints: string[];
}

/**
 * `at once`: answers a request before it returns, as an iterable does. `later`: answers in pieces, some
 * turns later, as an async iterable does.
 */
export function tinySource(tasks: readonly unknown[], pace: 'at once' | 'later', random: Random): TinySource {
  const source: TinySource = {
    taken: 0,
    released: 0,
    complaints: [],
    open(sink) {
      let credits = 0;
      let open = true;
      let delivering = false;
      const release = (): void => {
        if (!open) return;
        open = false;
        source.released++;
      };
      const deliver = (count: number): void => {
        const values = tasks.slice(source.taken, source.taken + count);
        source.taken += values.length;
        credits -= values.length;
        if (values.length > 0) sink.next([...values]);
        if (open && source.taken === tasks.length) end(sink);
      };
      const end = (to: SourceSink<unknown>): void => {
        release();
        to.end();
      };
      const deliverLater = async (): Promise<void> => {
        if (delivering) return;
        delivering = true;
        while (open && credits > 0) {
          for (let turns = random(3); turns > 0; turns--) await new Promise((resolve) => setImmediate(resolve));
          await undefined;
          if (open) deliver(1 + random(credits));
        }
        delivering = false;
      };
      return {
        dropped: 0,
        request(count) {
          if (!open) return;
          if (!(Number.isInteger(count) && count > 0)) source.complaints.push(`asked for ${count}`);
          credits += count;
          if (pace === 'later') void deliverLater();
          else if (!delivering) {
            delivering = true;
            while (open && credits > 0) deliver(credits);
            delivering = false;
          }
        },
        close: release,
      };
    },
  };
  return source;
}
