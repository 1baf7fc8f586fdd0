// A deed is the scripted behaviour of a task on one attempt, such as throwing or crashing its worker.

/**
 * How an attempt ends, by its deed. `ends` is the class of the error, or undefined if the attempt succeeds. `weight` is the relative frequency among the faults.
 * `kill` and `stray` deliver their result first, and then end the worker while it runs the next task.
 *
 * @type {Record<string, { weight: number, ends?: 'TaskError' | 'WorkerLostError' | 'TaskTimeoutError', says?: RegExp, onlyIn?: 'process' }>}
 */
export const DEEDS = {
  ok: { weight: 0 },
  slow: { weight: 16 },
  throw: { weight: 16, ends: 'TaskError', says: /a throw/ },
  reject: { weight: 14, ends: 'TaskError', says: /a reject/ },
  uncloneable: { weight: 8, ends: 'TaskError', says: /DataCloneError/ },
  exit: { weight: 9, ends: 'WorkerLostError', says: /exited with code 3/ },
  uncaught: { weight: 8, ends: 'WorkerLostError', says: /died of an uncaught error \(Error: an uncaught/ },
  unhandled: { weight: 7, ends: 'WorkerLostError', says: /died of an uncaught error \(Error: an unhandled/ },
  oom: { weight: 1, ends: 'WorkerLostError', says: /ran out of memory|or when its heap is full/ },
  crash: { weight: 8, ends: 'WorkerLostError', says: /killed by SIGSEGV/, onlyIn: 'process' },
  abort: { weight: 3, ends: 'WorkerLostError', says: /killed by SIGABRT/, onlyIn: 'process' },
  kill: { weight: 3 },
  stray: { weight: 3 },
  loop: { weight: 2, ends: 'TaskTimeoutError' },
  loopAware: { weight: 3, ends: 'TaskTimeoutError' },
  never: { weight: 2, ends: 'TaskTimeoutError' },
  neverAware: { weight: 3, ends: 'TaskTimeoutError' },
};

/** All deeds. The index of a deed is also its index in the shared counters. */
export const KINDS = Object.keys(DEEDS);

/** Deeds that only a `timeout` ends. */
export const HANGS = KINDS.filter((kind) => DEEDS[kind].ends === 'TaskTimeoutError');

/** Deeds that affect other tasks. */
export const STRAYS = ['kill', 'stray'];

/** Returns what a task does at an attempt. After its last deed it is `ok`. */
export const deedAt = (task, attempt) => task.deeds[attempt - 1] ?? 'ok';
