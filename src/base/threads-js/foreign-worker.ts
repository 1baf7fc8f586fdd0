// Turns a worker file that was not written for this library, a plain module or a threads.js worker, into a solver.
//
// A threads.js 1.x worker answers each `run` message with these messages, which carry the `uid` of the call:
//
//   a value or promise:  running, then result or error
//   an Observable:       running, a result for each value, then a result with `complete`, or error
//   a function throws:   error

import type { TransferList } from '../../task.js';
import type { ObservableReceiver } from '../../utils/observables.js';
import { queueMicrotask } from '../../utils/timers.js';
import type { SolverHooks, SolverModule, TaskContext } from '../protocol/solver-types.js';
import { withTransfer } from '../serialization/transfer.js';
import { argumentsOf, restoreError, type ThreadsJsMessage } from './messages.js';

/**
 * Calls a function of a plain module or a threads.js worker. It may return anything that a solver (task handler) may.
 */
export type ForeignCall = (args: readonly unknown[], context: TaskContext) => unknown;

/** The functions of a worker file that was not written for this library. */
export interface ForeignModule {
  /** The solver without a name. */
  readonly main?: ForeignCall | undefined;
  readonly named: ReadonlyMap<string, ForeignCall>;
  readonly hooks?: SolverHooks | undefined;
  /** The file has called `expose` of threads.js. */
  readonly isThreadsJs?: true;
}

/** The members of `SolverTask`, which the worker runtime passes as the context, that foreign functions need. */
interface RuntimeContext extends TaskContext {
  readonly frame: { readonly solver?: string | undefined };
  readonly worker: {
    readonly spread?: boolean | undefined;
    emit(task: RuntimeContext, results: object): void;
  };
}

/** Combines the functions of a plain module or a threads.js worker into one solver. */
export function foreignSolver({ main, named, hooks = {}, isThreadsJs }: ForeignModule): SolverModule<unknown, unknown> {
  const calls = new Map(named);
  // The empty name stands for the default solver.
  if (main) calls.set('', main);
  return {
    hooks,
    isForeign: true,
    isThreadsJs,
    solverNames: named.size > 0 ? [...calls.keys()] : undefined,
    solve(task, context) {
      const { frame, worker } = context as RuntimeContext;
      const call = calls.get(frame.solver ?? '');
      // The pool has checked the name with its first worker, but the file may have changed since.
      if (!call) throw new TypeError(`this worker has no solver "${frame.solver ?? 'default'}"`);
      return call(worker.spread ? argumentsOf(task) : [task], context);
    },
  };
}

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

interface PendingCall {
  readonly task: RuntimeContext;
  resolve(value: unknown): void;
  reject(error: unknown): void;
  /** Set once the function has returned an Observable. */
  observer?: ObservableReceiver;
}

/**
 * Time for which an Observable may keep emitting after it was cancelled, in ms. threads.js cannot stop one that never
 * yields.
 */
const RUNAWAY_MS = 1_000;

/**
 * Wraps the functions that a threads.js worker has announced in its `init` message, as `spawn` of threads.js would.
 * Unlike `spawn`, this keeps falsy values.
 *
 * Each wrapper, made by `callOf`, posts a `run` message with a new `uid`, and records the call in `calls`.
 * `handleMessage` looks up the call for each reply, and settles its promise or, after `observe`, feeds its observer. A
 * cancelled call is removed from `calls`, so its replies go to `drop`.
 */
export function threadsJsCalls({ exposed }: ThreadsJsMessage, worker: ThreadsJsWorker): ThreadsJsCalls {
  const calls = new Map<number, PendingCall>();
  // The ids are negative, because the pool's own calls use the same port, and threads.js counts those from 1.
  let lastUid = 0;
  /** The last call that has emitted although it was cancelled, and since when it has been doing so. */
  let runaway = { uid: 0, since: 0 };

  const callOf =
    (method?: string): ForeignCall =>
    (args, task) =>
      new Promise((resolve, reject) => {
        const uid = --lastUid;
        calls.set(uid, { task: task as RuntimeContext, resolve, reject });
        worker.post({ type: 'run', uid, method, args });
      });

  /**
   * Streams the values of a call that has returned an Observable. They go to the runtime directly, and not through the
   * call's promise, because the Observable may emit for a long time before `post` returns.
   */
  const observe = (uid: number, call: PendingCall): void => {
    const cancel = (): void => {
      calls.delete(uid);
      // threads.js can cancel a subscription only once its `subscribe` has returned, so wait for a microtask.
      queueMicrotask(() => worker.post({ type: 'cancel', uid }));
    };
    const subscribe = (observer: ObservableReceiver): (() => void) => {
      call.observer = observer;
      return cancel;
    };
    // `emit` subscribes synchronously, which sets `call.observer`.
    call.task.worker.emit(call.task, { [Symbol.toStringTag]: 'Observable', subscribe });
    // If the runtime has refused to subscribe, for example because the caller expects a single result, cancel the call.
    if (!call.observer) cancel();
  };

  /** Discards a reply to a cancelled call, and ends the worker if that call keeps emitting for `RUNAWAY_MS`. */
  const drop = (uid: number, transferred: TransferList | undefined): void => {
    worker.discard?.(transferred);
    if (runaway.uid !== uid) runaway = { uid, since: Date.now() };
    else if (Date.now() - runaway.since > RUNAWAY_MS) worker.end();
  };

  return {
    isThreadsJs: true,
    // A worker exposes either one function, or an object with methods.
    main: exposed?.methods ? undefined : callOf(),
    named: new Map(exposed?.methods?.map((method) => [method, callOf(method)])),
    handleMessage({ type, uid, resultType, payload, complete, error }, transferred) {
      const isReply = type === 'running' || type === 'result' || type === 'error';
      // Positive ids belong to the pool's own calls on the same port.
      if (!isReply || typeof uid !== 'number' || uid > 0) return false;
      const call = calls.get(uid);
      // If the worker has transferred objects with its result, mark them to be transferred on to the pool.
      const value = transferred?.length ? withTransfer(payload, transferred) : payload;
      if (!call) {
        // The call was cancelled, but the worker still answers it.
        drop(uid, transferred);
      } else if (type === 'running') {
        if (resultType === 'observable') observe(uid, call);
      } else if (!call.observer) {
        // The function has not returned an Observable, so this is its only outcome.
        calls.delete(uid);
        if (type === 'error') call.reject(restoreError(error));
        else call.resolve(value);
      } else if (type === 'error') {
        call.observer.error(restoreError(error));
      } else if (complete) {
        call.observer.complete();
      } else {
        call.observer.next(value);
      }
      return true;
    },
  };
}
