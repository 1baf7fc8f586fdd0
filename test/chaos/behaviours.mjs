// A behaviour is what a task is scripted to do on one attempt, such as throwing or crashing its worker.

/**
 * How an attempt ends, by its behaviour. `ends` is the class of the error, or undefined if the attempt succeeds. `weight` is the relative frequency among the faults.
 * `kill` and `stray` deliver their result first, and then end the worker while it runs the next task.
 *
 * @type {Record<string, { weight: number, ends?: 'TaskError' | 'WorkerLostError' | 'TaskTimeoutError', pattern?: RegExp, onlyIn?: 'process' }>}
 */
export const BEHAVIOURS = {
  ok: { weight: 0 },
  slow: { weight: 16 },
  throw: { weight: 16, ends: 'TaskError', pattern: /a throw/ },
  reject: { weight: 14, ends: 'TaskError', pattern: /a reject/ },
  uncloneable: { weight: 8, ends: 'TaskError', pattern: /DataCloneError/ },
  exit: { weight: 9, ends: 'WorkerLostError', pattern: /exited with code 3/ },
  uncaught: { weight: 8, ends: 'WorkerLostError', pattern: /crashed with an uncaught error \(Error: an uncaught/ },
  unhandled: { weight: 7, ends: 'WorkerLostError', pattern: /crashed with an uncaught error \(Error: an unhandled/ },
  oom: { weight: 1, ends: 'WorkerLostError', pattern: /ran out of memory|or when its heap is full/ },
  crash: { weight: 8, ends: 'WorkerLostError', pattern: /killed by SIGSEGV/, onlyIn: 'process' },
  abort: { weight: 3, ends: 'WorkerLostError', pattern: /killed by SIGABRT/, onlyIn: 'process' },
  kill: { weight: 3 },
  stray: { weight: 3 },
  loop: { weight: 2, ends: 'TaskTimeoutError' },
  loopAware: { weight: 3, ends: 'TaskTimeoutError' },
  never: { weight: 2, ends: 'TaskTimeoutError' },
  neverAware: { weight: 3, ends: 'TaskTimeoutError' },
};

/** All behaviours. The index of a behaviour is also its index in the shared counters. */
export const KINDS = Object.keys(BEHAVIOURS);

/** Behaviours that only a `timeout` ends. */
export const HANGS = KINDS.filter((kind) => BEHAVIOURS[kind].ends === 'TaskTimeoutError');

/** Behaviours that affect other tasks. */
export const STRAYS = ['kill', 'stray'];

/** Returns what a task does at an attempt. After its last behaviour it is `ok`. */
export const behaviourAt = (task, attempt) => task.behaviours[attempt - 1] ?? 'ok';
