import { EventEmitter } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { ReadableStream } from 'node:stream/web';
import { describe, expect, it, vi } from 'vitest';
import { SourceError } from '../../src/errors.js';
import { fromNodeReadable, fromReadableStream, type NodeReadable } from '../../src/scheduler/from-stream.js';
import { waitFor } from '../support/wait-for.js';
import { record, reported, unhandled, watchRecordings } from './recording-sink.js';

watchRecordings();

describe('a Node stream', () => {
  const closed = (stream: Readable): Promise<void> => new Promise((resolve) => stream.on('close', resolve));

  const unending = (): Readable => new Readable({ objectMode: true, read: () => undefined });

  describe('fromNodeReadable', () => {
    it('reads a stream to its end, falsy values too', async () => {
      const run = record(fromNodeReadable(Readable.from([0, '', false, 1])));
      run.request(100);
      await run.over;
      expect(run.values).toEqual([0, '', false, 1]);
      expect(run.ending).toEqual({ kind: 'end' });
    });

    it('takes no more values than there are credits', async () => {
      let made = 0;
      const endless = new Readable({
        objectMode: true,
        highWaterMark: 2,
        read() {
          this.push(made++);
        },
      });
      const run = record(fromNodeReadable(endless));
      run.request(3);
      await waitFor(() => expect(run.values).toEqual([0, 1, 2]));
      expect(made).toBeLessThan(8);
      run.close();
    });

    it.each(['no error', 'an error'])('fails when the stream was destroyed before, with %s', async (how) => {
      const stream = unending();
      const error = new Error('gone');
      if (how === 'an error') {
        stream.on('error', () => undefined);
        stream.destroy(error);
      } else stream.destroy();
      await closed(stream);
      const run = record(fromNodeReadable(stream));
      run.request(1);
      await run.over;
      if (how === 'an error') expect(run.error).toBe(error);
      else expect(run.error).toMatchObject({ code: 'ERR_STREAM_PREMATURE_CLOSE' });
    });

    it('fails when the stream is destroyed with an error between the opening and the first request', async () => {
      const stream = unending();
      const error = new Error('gone');
      const run = record(fromNodeReadable(stream));
      stream.destroy(error);
      await closed(stream);
      run.request(1);
      await run.over;
      expect(run.error).toBe(error);
    });

    it.each(['no error', 'an error'])('fails when the stream is destroyed while it is read, with %s', async (how) => {
      const stream = unending();
      const error = new Error('gone');
      const run = record(fromNodeReadable(stream));
      run.request(5);
      stream.push('a');
      await waitFor(() => expect(run.values).toEqual(['a']));
      stream.destroy(how === 'an error' ? error : undefined);
      await run.over;
      if (how === 'an error') expect(run.error).toBe(error);
      else expect(run.error).toMatchObject({ code: 'ERR_STREAM_PREMATURE_CLOSE' });
    });

    it('fails when the stream is destroyed with values that nobody has read yet', async () => {
      const stream = unending();
      for (const value of ['a', 'b', null]) stream.push(value);
      const run = record(fromNodeReadable(stream), { next: () => stream.destroy() });
      run.request(5);
      await run.over;
      expect(run.values).toEqual(['a']);
      expect(run.error).toMatchObject({ code: 'ERR_STREAM_PREMATURE_CLOSE' });
    });

    it('rejects a second read of a stream', async () => {
      const stream = Readable.from([1]);
      const run = record(fromNodeReadable(stream));
      run.request(5);
      await run.over;
      const second = record(fromNodeReadable(stream));
      expect(second.error).toBeInstanceOf(SourceError);
    });
  });

  describe('closing a Node stream', () => {
    it('destroys a stream that was never read', () => {
      const stream = unending();
      record(fromNodeReadable(stream)).close();
      expect(stream.destroyed).toBe(true);
    });

    it('destroys a stream that has no data available', async () => {
      const stream = new PassThrough({ objectMode: true });
      const run = record(fromNodeReadable(stream));
      run.request(3);
      stream.write('a');
      await waitFor(() => expect(run.values).toEqual(['a']));
      run.close();
      expect(stream.destroyed).toBe(true);
      await closed(stream);
    });

    it('ignores an error that the stream emits when it is destroyed', async () => {
      const stream = new Readable({
        read: () => undefined,
        destroy: (_, callback) => callback(new Error('aborted')),
      });
      const run = record(fromNodeReadable(stream));
      run.request(1);
      run.close();
      await closed(stream);
      await reported();
      expect(unhandled).toEqual([]);
    });
  });

  /** Imitates `readable-stream` 3: to its iterator, a destroyed stream looks as if it had ended. */
  function oldStream(state: { ended: boolean; length: number }, destroyed: boolean): NodeReadable<number> {
    const stream = Object.assign(new EventEmitter(), {
      destroyed,
      _readableState: state,
      destroy: () => undefined,
      async *[Symbol.asyncIterator](): AsyncGenerator<number> {},
    });
    return stream as unknown as NodeReadable<number>;
  }

  describe('a stream of the npm package readable-stream', () => {
    it.each([
      ['that has not ended', { ended: false, length: 0 }],
      ['with unread data', { ended: true, length: 2 }],
    ])('%s fails when it is destroyed', async (_, state) => {
      const run = record(fromNodeReadable(oldStream(state, true)));
      run.request(1);
      await run.over;
      expect(run.error).toBeInstanceOf(SourceError);
      expect(String(run.error)).toContain('destroyed before its end');
    });

    it('that is not destroyed ends when its iterator does', async () => {
      const run = record(fromNodeReadable(oldStream({ ended: false, length: 0 }, false)));
      run.request(1);
      await run.over;
      expect(run.ending).toEqual({ kind: 'end' });
    });

    it.each([true, false])('that has ended completes, whether or not it is destroyed: %s', async (destroyed) => {
      const run = record(fromNodeReadable(oldStream({ ended: true, length: 0 }, destroyed)));
      run.request(1);
      await run.over;
      expect(run.ending).toEqual({ kind: 'end' });
    });
  });
});

describe('a web stream', () => {
  function counting(last = Number.POSITIVE_INFINITY) {
    const facts = { pulled: 0, cancelled: 0 };
    const stream = new ReadableStream<number>(
      {
        pull(controller) {
          if (facts.pulled >= last) controller.close();
          else controller.enqueue(facts.pulled++);
        },
        cancel() {
          facts.cancelled += 1;
        },
      },
      { highWaterMark: 0 },
    );
    return { stream, facts };
  }

  describe('fromReadableStream', () => {
    it('pulls nothing without a credit, and exactly as many values as there are credits', async () => {
      const { stream, facts } = counting();
      const run = record(fromReadableStream<unknown>(stream));
      expect(facts.pulled).toBe(0);
      run.request(3);
      await waitFor(() => expect(run.values).toEqual([0, 1, 2]));
      expect(facts.pulled).toBe(3);
      run.close();
    });

    it('ends with the stream and unlocks it', async () => {
      const { stream } = counting(2);
      const run = record(fromReadableStream<unknown>(stream));
      run.request(9);
      await run.over;
      expect(run.values).toEqual([0, 1]);
      expect(run.ending).toEqual({ kind: 'end' });
      expect(stream.locked).toBe(false);
    });

    it('delivers falsy values as tasks', async () => {
      const given = [undefined, 0, '', false, null];
      const stream = new ReadableStream<unknown>({
        start(controller) {
          for (const value of given) controller.enqueue(value);
          controller.close();
        },
      });
      const run = record(fromReadableStream<unknown>(stream));
      run.request(9);
      await run.over;
      expect(run.values).toEqual(given);
    });

    it.each([
      ['undefined', undefined],
      ['an error', new Error('broken')],
    ])('fails with what the stream errors with: %s', async (_, thrown) => {
      const stream = new ReadableStream<number>({ start: (controller) => controller.error(thrown) });
      const run = record(fromReadableStream<unknown>(stream));
      run.request(1);
      await run.over;
      run.close();
      expect(run.ending).toEqual({ kind: 'fail', error: thrown });
    });

    it('fails with a clear error when the stream is locked, and reads it once it is unlocked', async () => {
      const { stream } = counting(1);
      const reader = stream.getReader();
      const open = fromReadableStream<unknown>(stream);
      const run = record(open);
      expect(run.error).toBeInstanceOf(SourceError);
      expect(String(run.error)).toContain('locked by another reader');
      expect((run.error as SourceError).cause).toBeInstanceOf(TypeError);
      reader.releaseLock();
      const again = record(open);
      again.request(2);
      await again.over;
      expect(again.values).toEqual([0]);
    });

    it('rejects a second read of a stream', async () => {
      const { stream } = counting(1);
      const open = fromReadableStream<unknown>(stream);
      const run = record(open);
      run.request(2);
      await run.over;
      const second = record(open);
      expect(String(second.error)).toContain('can be read only once');
      expect(stream.locked).toBe(false);
    });
  });

  describe('closing a web stream', () => {
    it('cancels it exactly once and unlocks it', async () => {
      const { stream, facts } = counting();
      const run = record(fromReadableStream<unknown>(stream));
      run.request(1);
      await waitFor(() => expect(run.values).toEqual([0]));
      run.close();
      run.close();
      await waitFor(() => expect(stream.locked).toBe(false));
      expect(facts.cancelled).toBe(1);
    });

    it('while a read is pending cancels it', async () => {
      const cancelled = vi.fn();
      const stream = new ReadableStream<number>({ cancel: cancelled });
      const run = record(fromReadableStream<unknown>(stream));
      run.request(1);
      run.close();
      expect(cancelled).toHaveBeenCalledTimes(1);
      await waitFor(() => expect(stream.locked).toBe(false));
    });

    it('does not cancel one that has ended', async () => {
      const { stream, facts } = counting(0);
      const run = record(fromReadableStream<unknown>(stream));
      run.request(1);
      await run.over;
      run.close();
      expect(facts.cancelled).toBe(0);
    });

    it('never throws: what cancel() rejects with is reported as unhandled', async () => {
      const thrown = new Error('while cancelling');
      const stream = new ReadableStream<number>({
        cancel() {
          throw thrown;
        },
      });
      record(fromReadableStream<unknown>(stream)).close();
      await waitFor(() => expect(unhandled).toEqual([thrown]));
      expect(stream.locked).toBe(false);
    });
  });
});
