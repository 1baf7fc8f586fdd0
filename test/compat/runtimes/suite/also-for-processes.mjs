/**
 * The files whose checks run a second time with `isolation: 'process'`. Checks that apply only to threads are
 * excluded, each with a reason.
 */
export const ALSO_FOR_PROCESSES = {
  'faults.mjs': {},
  'flow.mjs': {},
  'limits.mjs': {},
  'tasks.mjs': {},
  'unfinished-work.mjs': {},
  'values.mjs': {
    'shared memory stays shared': 'processes share no memory: see processes.mjs',
    'a buffer is transferred to the worker and back, and is detached in the sender': 'a process gets a copy',
    'transferList transfers the buffers of a stream': 'a process gets a copy',
  },
  'workers.mjs': {
    'a worker is started by a factory': 'the function makes a thread',
    'a factory that does not return a Worker from node:worker_threads is rejected': 'the function makes a thread',
    'worker output can be captured, and is printed otherwise': 'the function makes a thread',
    'a worker may be written in a data URL': 'a process needs a file',
    'if the worker file has a syntax error, the cause says so': 'its file is a data URL',
  },
};
