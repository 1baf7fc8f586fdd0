import { asyncIteratorOf, iteratorFrom, stepOf } from '../../base/interop/iterator-protocol.js';
import { callMaybeAsync } from '../hooks.js';
import type { RunningTask } from '../task-context.js';
import { discardResult } from '../transfer.js';
import { ResultEmitter } from './result-emitter.js';

/** The longest time that an iterator may block the event loop, which has to deliver credit and aborts. */
const SLICE_MS = 4;

/** Streams the values of a sync or async iterable. It calls `next()` only while there is credit. */
export class IteratorEmitter extends ResultEmitter {
  private readonly iterator: Iterator<unknown> | AsyncIterator<unknown>;
  private readonly isAsync: boolean;
  private pendingStep: Promise<IteratorResult<unknown>> | undefined;
  private sliceEnd = 0;

  constructor(task: RunningTask, iterable: object, isAsync: boolean) {
    super(task);
    this.isAsync = isAsync;
    this.iterator = isAsync
      ? asyncIteratorOf(iterable)
      : iteratorFrom((iterable as Iterable<unknown>)[Symbol.iterator]());
  }

  start(): void {
    this.sliceEnd = this.task.worker.env.now() + SLICE_MS;
    this.pull();
  }

  protected onCredit(): void {
    if (this.state !== 'waiting') return;
    this.endWaiting();
    this.start();
  }

  /** The task keeps its slot in the worker until an async iterator has closed. */
  protected closeSource(onClosed: () => void): void {
    const { iterator, task } = this;
    callMaybeAsync<unknown>(
      () => (iterator.return ? iterator.return() : this.pendingStep),
      onClosed,
      (error) => {
        // The task fails with the reason of the abort, which is more useful than this error.
        task.worker.health.inspect(task.lease, error);
        onClosed();
      },
    );
  }

  private pull(): void {
    const { env, outbox } = this.task.worker;
    try {
      while (this.state === 'running') {
        if (this.sent >= this.allowed) return this.beginWaiting();
        if (env.now() >= this.sliceEnd) {
          outbox.buffer?.flush();
          return env.later(() => this.start());
        }
        const step = this.iterator.next();
        if (this.isAsync) return void this.awaitStep(Promise.resolve(step));
        this.accept(step as IteratorResult<unknown>);
      }
    } catch (error) {
      this.finish({ error });
    }
  }

  private async awaitStep(pendingStep: Promise<IteratorResult<unknown>>): Promise<void> {
    this.pendingStep = pendingStep;
    try {
      const step = await pendingStep;
      this.pendingStep = undefined;
      if (this.state === 'running') this.accept(step);
      else discardResult(step.value);
    } catch (error) {
      return this.finish({ error });
    }
    this.pull();
  }

  private accept(returned: IteratorResult<unknown>): void {
    const step = stepOf(returned);
    if (step.done) this.finish();
    else this.send(step.value);
  }
}
