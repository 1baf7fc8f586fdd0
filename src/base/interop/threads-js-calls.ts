import type { TaskContext } from '../types/solver.js';
import type { TransferList } from '../types/transfer-list.js';
import type { ObservableReceiver } from './observable-like.js';
import type { ForeignCall, ForeignModule } from './plain-function-solver.js';
import { queueMicrotask } from './real-timers.js';
import { errorOf, type ThreadsJsMessage } from './threads-js-messages.js';
import { withTransfer } from './transfer-descriptor.js';

/**
 * Time for which an Observable may keep emitting after it was cancelled, in ms. threads.js cannot stop one that never
 * yields.
 */
const RUNAWAY_MS = 1_000;

/** The connection to a worker that has called `expose` from threads.js. */
export interface ThreadsJsWorker {
  /** Sends a message to the worker, which may reply synchronously. */
  post(message: object): void;
  /** Terminates the worker because a cancelled Observable keeps emitting. */
  end(): void;
  /** Releases the objects that came with a value of a cancelled call. */
  discard?(transferred: TransferList | undefined): void;
}

/** The functions of such a worker. */
export interface ThreadsJsCalls extends ForeignModule {
  /** Handles a message from the worker. Returns false if it is not a reply to a call. */
  handleMessage(message: ThreadsJsMessage, transferred: TransferList | undefined): boolean;
}

/** What the worker runtime passes as the context of a task. */
interface Running extends TaskContext {
  readonly worker: { emit(task: Running, results: object): void };
}

interface Call {
  readonly task: Running;
  resolve(value: unknown): void;
  reject(error: unknown): void;
  /** Set once the function has returned an Observable. */
  observer?: ObservableReceiver;
}

/** Calls the functions that an `init` message of threads.js has announced, as its `spawn` would. Unlike that, it keeps falsy values. */
export function threadsJsCalls({ exposed }: ThreadsJsMessage, worker: ThreadsJsWorker): ThreadsJsCalls {
  const calls = new Map<number, Call>();
  // The ids are negative, because the pool's own calls use the same port, and threads.js counts those from 1.
  let lastUid = 0;
  /** The last call that has emitted although it was cancelled. */
  let runaway = { uid: 0, since: 0 };

  const callOf =
    (method?: string): ForeignCall =>
    (args, task) =>
      new Promise((resolve, reject) => {
        const uid = --lastUid;
        calls.set(uid, { task: task as Running, resolve, reject });
        worker.post({ type: 'run', uid, method, args });
      });

  /**
   * Start streaming synchronously rather than through the promise, because the Observable may emit for a long time
   * before `post` returns.
   */
  const observe = (uid: number, call: Call): void => {
    const cancel = (): void => {
      calls.delete(uid);
      // threads.js knows a subscription only once `subscribe` has returned.
      queueMicrotask(() => worker.post({ type: 'cancel', uid }));
    };
    const subscribe = (observer: ObservableReceiver): (() => void) => {
      call.observer = observer;
      return cancel;
    };
    call.task.worker.emit(call.task, { [Symbol.toStringTag]: 'Observable', subscribe });
    if (!call.observer) cancel();
  };

  const drop = (uid: number, transferred: TransferList | undefined): void => {
    worker.discard?.(transferred);
    if (runaway.uid !== uid) runaway = { uid, since: Date.now() };
    else if (Date.now() - runaway.since > RUNAWAY_MS) worker.end();
  };

  return {
    isThreadsJs: true,
    main: exposed?.methods ? undefined : callOf(),
    named: new Map(exposed?.methods?.map((method) => [method, callOf(method)])),
    handleMessage({ type, uid, resultType, payload, complete, error }, transferred) {
      if (typeof uid !== 'number' || uid > 0 || (type !== 'running' && type !== 'result' && type !== 'error'))
        return false;
      const call = calls.get(uid);
      const value = transferred?.length ? withTransfer(payload, transferred) : payload;
      if (!call) drop(uid, transferred);
      else if (type === 'running') resultType === 'observable' && observe(uid, call);
      else if (!call.observer) {
        calls.delete(uid);
        if (type === 'error') call.reject(errorOf(error));
        else call.resolve(value);
      } else if (type === 'error') call.observer.error(errorOf(error));
      else if (complete) call.observer.complete();
      else call.observer.next(value);
      return true;
    },
  };
}
