import { observeNewWorkers } from '#platform';
import { PoolClosedError, WorkerLostError } from '../../base/errors/error-classes.js';
import type { DownFrame } from '../../base/protocol/worker-frames.js';
import { invalidOption } from '../../platform/option-rules.js';
import type { Link, LinkEvents, Loss } from '../../pool/extension.js';
import { lossOf, startFailure } from '../../pool/internals.js';
import { INIT, type RawWorker, TERMINATED, type WatchedWorker, watch } from './watched-worker.js';

/** Returns a private property of a thread. The symbols of threads.js are not exported, and each copy of it has its own. */
function privateOf(thread: unknown, name: string): unknown {
  const symbol = Object.getOwnPropertySymbols(Object(thread)).find(({ description }) => description === name);
  return symbol && (thread as Record<symbol, unknown>)[symbol];
}

/**
 * The link to a worker that the user's function spawns. Its tasks are functions that run on this thread, so no messages
 * pass through the link. The supervisor only counts them.
 */
export class SpawnedLink<W> implements Link {
  readonly id: number;
  phase: 'starting' | 'ready' | 'gone' = 'starting';
  /** Set once it is ready. */
  thread!: W;
  /** Set if the user's function threw synchronously. */
  thrown: { readonly error: unknown } | undefined;
  /** The error with which calls reject after the worker has exited. */
  error: Error | undefined;
  /** Resolves when the worker is gone and that is reported. */
  gone: Promise<void> | undefined;
  /** The running tasks, the oldest first, each with the id of the last call before it. */
  readonly tasks: Map<object, number> = new Map();
  private worker: WatchedWorker | undefined;
  /** The workers that the user's function has created so far. */
  private created: WatchedWorker[] = [];
  private readonly name: string;
  private readonly events: LinkEvents;

  /** @param name - the worker as messages show it. */
  constructor(id: number, name: string, events: LinkEvents, spawnWorker: () => PromiseLike<W>) {
    this.id = id;
    this.name = name;
    this.events = events;
    const observer = observeNewWorkers((worker) => this.onWorkerCreated(worker as RawWorker));
    const spawn = async (): Promise<W> => {
      try {
        return observer.during(spawnWorker);
      } catch (error) {
        this.thrown = { error };
        throw error;
      }
    };
    spawn()
      .finally(() => observer.stop())
      .then(
        (thread) => this.spawned(thread),
        (error) => this.failToStart(error),
      );
  }

  send(frame: DownFrame): number {
    if (frame.type === 'stop') void this.terminate();
    if (frame.type !== 'tasks' || !this.worker) return 0;
    this.tasks.set(frame.values[0] as object, this.worker.lastCall);
    this.worker.forget(this.tasks.values().next().value as number);
    return 0;
  }

  /** Tells the supervisor that a task has ended. Returns false if the worker is gone. */
  answer(task: object): boolean {
    if (this.phase === 'gone') return false;
    this.tasks.delete(task);
    const none = { failed: undefined, children: undefined, times: undefined, memory: undefined };
    this.events.frame({ type: 'outcomes', leases: 0, values: [undefined], bytes: 0, runTime: 0, ...none });
    return true;
  }

  terminate(): Promise<void> {
    // Subscribers may have no error handler, because `terminate` in threads.js does not error their Observables.
    const fails = this.tasks.size > 0 || this.phase === 'starting' ? 'promises' : 'none';
    if (this.phase !== 'gone')
      this.gone = this.end(new PoolClosedError('the pool was terminated'), fails).then(() => this.events.exited());
    return Promise.resolve(this.gone);
  }

  keepProcessAlive(): void {}

  revokeUnstarted(): [] {
    return [];
  }

  running(): undefined {
    return undefined;
  }

  /**
   * Watches a new worker. An unhandled load error would crash the process in Node, and cause a timeout in a browser.
   */
  private onWorkerCreated(raw: RawWorker): void {
    // Ignore workers that threads.js did not create, such as a module loader's.
    if (typeof raw.addEventListener !== 'function') return;
    const worker = watch(raw);
    this.created.push(worker);
    // This makes `spawn` reject. The user's function may try something else then.
    worker.onLoss.add((loss) => worker === this.worker || worker.end(this.errorOf(loss), 'all'));
  }

  private spawned(thread: W): void {
    const raw = privateOf(thread, 'thread.worker') as RawWorker | undefined;
    // The function may return a custom object that wraps the thread.
    const worker = raw ? watch(raw) : this.created.at(-1);
    if (!worker)
      return this.failToStart(invalidOption('the result of spawnWorker', thread, 'what spawn() resolves with'));
    this.thread = thread;
    this.worker = worker;
    this.created = [];
    if (this.error) return void this.end(this.error, 'none');
    if (worker.loss) return this.lose(worker.loss);
    worker.forget(INIT);
    worker.onLoss.add((loss) => this.lose(loss));
    this.phase = 'ready';
    this.events.frame({ type: 'ready' });
  }

  private failToStart(error: unknown): void {
    const loss = this.created.at(-1)?.loss;
    // If the user's function has ended the worker itself, its error says why.
    if (!loss || loss.reason === TERMINATED)
      return this.lose(lossOf({ failure: startFailure(error), exitCode: undefined, atStart: true }));
    const hint = loss.exitCode === 0 ? ': does its file call expose?' : '';
    this.lose({ ...loss, reason: `${loss.reason} before it was ready${hint}` });
  }

  private lose(loss: Loss): void {
    if (this.error) return void this.end(this.error, 'none');
    const atStart = this.phase === 'starting';
    // Notify the supervisor immediately, because a thread in a native call may take a long time to exit.
    this.gone = this.end(this.errorOf(loss), 'all');
    this.events.lost(atStart ? { ...loss, atStart, atLoad: true } : loss);
  }

  private errorOf(loss: Loss): Error {
    return new WorkerLostError(`${this.name} ${loss.reason}`, undefined, 1, loss);
  }

  private async end(error: Error, fails: Parameters<WatchedWorker['end']>[1]): Promise<void> {
    this.phase = 'gone';
    this.error = error;
    await Promise.all([...this.created, this.worker].map((worker) => worker?.end(error, fails)));
    // This is `Thread.terminate`, which completes `Thread.events`.
    await (privateOf(this.thread, 'thread.terminate') as (() => unknown) | undefined)?.();
  }
}
