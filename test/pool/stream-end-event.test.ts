import { Readable, Stream } from 'node:stream';
import { pullFrom } from 'rearguard';
import { expect, it } from 'vitest';
import { all } from '../support/pools.js';

/** Like unzipper's parser, this emits `end` and `close` itself instead of pushing `null`. */
function selfEnding(beforeEnd?: (stream: Readable) => void): Readable {
  const stream = new Readable({ objectMode: true, read: () => undefined });
  stream.push(1);
  return stream.once('data', () =>
    setImmediate(() => {
      beforeEnd?.(stream);
      stream.emit('end');
      stream.emit('close');
    }),
  );
}

it('completes when a stream emits end itself, like for await', async () => {
  expect(await selfEnding().toArray()).toEqual([1]);
  const stream = selfEnding();
  expect(await all(pullFrom(stream))).toEqual([1]);
});

it('fails if such a stream is destroyed with unread chunks', async () => {
  const stream = selfEnding((stream) => {
    stream.push(2);
    stream.destroy();
  });
  await expect(all(pullFrom(stream))).rejects.toThrow('destroyed before its end');
});

it('fails if a minipass stream is destroyed, although its iterator ends normally', async () => {
  const stream = Object.assign(new Stream(), {
    destroyed: false,
    emittedEnd: false,
    destroy: () => undefined,
    async *[Symbol.asyncIterator](): AsyncGenerator<number> {
      yield 1;
      this.destroyed = true;
    },
  });
  await expect(all(pullFrom(stream))).rejects.toThrow('destroyed before its end');
});
