import { describe, expect, test } from 'vitest';
import { ResultIterator } from '../../src/pool/pausable-observable.js';
import type { Ending } from '../../src/pool/stream.js';
import { PullBuffer } from '../../src/results/result-buffer.js';
import { SinkRecorder } from '../results/sink-recorder.js';
import { settled } from '../scheduler/settled.js';

/** A stream that the test controls. */
class Stream extends SinkRecorder {
  readonly log: string[] = [];
  begun = 0;
  buffer: PullBuffer | undefined;
  end: (ending?: Ending) => void = () => undefined;
  /** Whether the stream ends as soon as it is abandoned. */
  endsAtOnce = true;
  readonly iteration = new ResultIterator<string>((consumer, ended) => {
    this.begun++;
    this.end = ended;
    this.buffer = new PullBuffer(consumer, (work) => work(), this, 16);
    return {
      abandon: (reason) => {
        this.log.push(`abandon: ${(reason as Error).message ?? reason}`);
        if (this.endsAtOnce) ended({ error: reason });
      },
    };
  });

  /** Starts the iteration, and answers its first read. */
  begin(): void {
    void this.iteration.next();
    this.give('first');
    this.taken = 0;
  }

  give(...values: string[]): void {
    for (const value of values) this.taken += this.buffer?.add(value) ?? 0;
  }
}

const done = { done: true, value: undefined };
const step = (value: string) => ({ done: false, value });

describe('an iteration', () => {
  test('begins with the first next(), and only once', async () => {
    const stream = new Stream();
    expect(stream.begun).toBe(0);
    const steps = [stream.iteration.next(), stream.iteration.next()];
    expect(stream.begun).toBe(1);
    stream.give('a', 'b');
    expect(await Promise.all(steps)).toEqual([step('a'), step('b')]);
  });

  test('reports a result as consumed when it is read, not when it arrives', async () => {
    const stream = new Stream();
    stream.begin();
    stream.give('a', 'b');
    expect(stream.taken).toBe(0);
    expect(await stream.iteration.next()).toEqual(step('a'));
    expect(stream.taken).toBe(1);
  });

  test('ends after the buffered results', async () => {
    const stream = new Stream();
    stream.begin();
    stream.give('a');
    stream.end();
    expect(await stream.iteration.next()).toEqual(step('a'));
    expect(await stream.iteration.next()).toEqual(done);
    expect(await stream.iteration.next()).toEqual(done);
  });

  test('rejects once after the earlier results, and is then done', async () => {
    const stream = new Stream();
    stream.begin();
    stream.give('a');
    stream.end({ error: undefined });
    expect(await stream.iteration.next()).toEqual(step('a'));
    await expect(stream.iteration.next()).rejects.toBeUndefined();
    expect(await stream.iteration.next()).toEqual(done);
  });

  test('resolves pending next() calls when the stream ends', async () => {
    const stream = new Stream();
    const steps = [stream.iteration.next(), stream.iteration.next()];
    stream.end({ error: 'broken' });
    expect(await Promise.allSettled(steps)).toEqual([
      { status: 'rejected', reason: 'broken' },
      { status: 'fulfilled', value: done },
    ]);
  });

  test('is rejected with the first next()', async () => {
    const iteration = new ResultIterator((_consumer, ended) => {
      ended({ error: 'closed' });
      return undefined;
    });
    await expect(iteration.next()).rejects.toBe('closed');
    expect(await iteration.next()).toEqual(done);
    expect(await iteration.return()).toEqual(done);
  });

  test('cancels its stream and discards buffered results when the loop exits', async () => {
    const stream = new Stream();
    stream.begin();
    stream.give('a', 'b', 'c');
    for await (const value of stream.iteration) if (value === 'b') break;
    expect(stream.log).toEqual(['abandon: the consumer left the loop']);
    expect(stream.taken).toBe(2);
    expect(await stream.iteration.next()).toEqual(done);
  });

  test('resolves pending next() calls when the loop exits', async () => {
    const stream = new Stream();
    const waiting = stream.iteration.next();
    await stream.iteration.return();
    expect(await waiting).toEqual(done);
  });

  test('resolves return() only after the stream has ended', async () => {
    const stream = new Stream();
    stream.endsAtOnce = false;
    stream.begin();
    let left = false;
    const leaving = stream.iteration.return().then(() => {
      left = true;
    });
    await settled();
    expect(left).toBe(false);
    stream.end();
    await leaving;
  });

  test('starts nothing if return() is called first', async () => {
    const stream = new Stream();
    expect(await stream.iteration.return()).toEqual(done);
    expect(await stream.iteration.next()).toEqual(done);
    expect(stream.begun).toBe(0);
  });

  test('allows return() while it is starting', async () => {
    const log: unknown[] = [];
    const iteration: ResultIterator<string> = new ResultIterator((_consumer, ended) => {
      void iteration.return();
      return {
        abandon: () => {
          log.push('abandoned');
          ended({ error: 'left' });
        },
      };
    });
    expect(await iteration.next()).toEqual(done);
    expect(log).toEqual(['abandoned']);
  });
});
