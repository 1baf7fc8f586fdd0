import { Duplex, type Writable } from 'node:stream';
import type { Ticket } from '../../../base/contract/pipeline.js';
import { Claim } from '../../../base/interop/claim.js';
import type { JournaledResults } from '../../../pool/extension.js';
import { followPipe, pipesOf } from './node-pipes.js';
import { followWebPipes } from './web-pipes.js';

/**
 * Returns the iterator of `iterate`, or the pair of `transform`, as an object that is also a Node stream. `pipeline`
 * shows its destination only to those, and reads all others into a buffer that nobody can ask.
 */
export function withPipes(results: JournaledResults, pair?: TransformStream): object {
  const stream = new ResultDuplex(results, pair?.writable);
  if (!pair) {
    return Object.assign(stream, {
      returnEndsReads: true,
      next: () => results.next(),
      return: () => results.return(),
      handOverTicket: () => results.handOverTicket(),
      [Symbol.asyncIterator]: () => results[Symbol.asyncIterator](),
    });
  }
  followWebPipes(pair.readable, results);
  return Object.defineProperties(stream, {
    readable: { value: pair.readable, enumerable: true },
    writable: { value: pair.writable, enumerable: true },
    // Node asks these before the two above, which it expects to be booleans.
    [Symbol.for('nodejs.stream.readable')]: { get: () => Reflect.get(Duplex.prototype, 'readable', stream) },
    [Symbol.for('nodejs.stream.writable')]: { get: () => Reflect.get(Duplex.prototype, 'writable', stream) },
  });
}

class ResultDuplex extends Duplex {
  readonly #results: JournaledResults;
  readonly #tasks: WritableStream | undefined;
  readonly #pipes = new WeakMap<Writable, ReturnType<typeof followPipe>>();
  /** Those of the results in the buffer. */
  readonly #tickets: (Ticket | undefined)[] = [];
  #writer: WritableStreamDefaultWriter | undefined;

  constructor(results: JournaledResults, tasks: WritableStream | undefined) {
    super({ objectMode: true, readableHighWaterMark: 0, writableHighWaterMark: 1, ...(!tasks && { writable: false }) });
    this.#results = results;
    this.#tasks = tasks;
  }

  override _write(task: unknown, _: string, done: (error?: Error) => void): void {
    this.#send((writer) => writer.write(task), done);
  }

  override _final(done: (error?: Error) => void): void {
    this.#send((writer) => writer.close(), done);
  }

  override _read(): void {
    this.#results.next().then(
      ({ done, value }) => {
        if (done) return this.push(null);
        // It would end the stream without a word.
        if (value === null) return this.destroy(new TypeError('a result is null, which a Node stream cannot carry'));
        this.#tickets.push(this.#results.handOverTicket());
        return this.push(value);
      },
      (error) => this.destroy(error),
    );
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    for (const ticket of this.#tickets.splice(0)) ticket?.release(false);
    this.#results.leave(error ?? new DOMException('the stream was destroyed', 'AbortError')).then(() => done(error));
  }

  override emit(event: string | symbol, ...values: unknown[]): boolean {
    if (event !== 'data' || this.destroyed) return super.emit(event, ...values);
    const ticket = this.#tickets.shift();
    const claim = new Claim((isDone) => ticket?.release(isDone));
    const pipes = pipesOf(this);
    try {
      super.emit(event, ...values);
    } catch (error) {
      // As from a stream of bytes that is given an object.
      this.destroy(error as Error);
    }
    for (const stream of pipes) {
      if (!this.#pipes.has(stream)) this.#pipes.set(stream, followPipe(this, stream));
      this.#pipes.get(stream)?.(claim.join(undefined), values[0]);
    }
    claim.release(!this.errored);
    return true;
  }

  /** Reads past the buffer, so that a result is taken when the loop asks for the next. */
  override async *[Symbol.asyncIterator](): AsyncGenerator<unknown, undefined> {
    let isComplete = false;
    try {
      yield* this.#results;
      isComplete = true;
      this.resume();
    } finally {
      if (!isComplete) this.destroy();
    }
  }

  async #send(
    use: (writer: WritableStreamDefaultWriter) => Promise<void>,
    done: (error?: Error) => void,
  ): Promise<void> {
    try {
      this.#writer ??= (this.#tasks as WritableStream).getWriter();
      await use(this.#writer);
    } catch (error) {
      return done(error as Error);
    }
    done();
  }
}
