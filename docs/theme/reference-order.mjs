// What belongs together in the reference, in the order in which readers need it.

/**
 * The menu of the reference. It names every function and class, and the types that users write or read.
 * The name of an entry point stands for its other functions and classes. Helper types have pages, but are only linked to.
 */
export const USES = {
  'Run tasks': ['workerPool', 'solveWith', 'createPool', 'sharedPool', 'drainOnSignals', 'PoolObservable', 'Pool'],
  'Write workers': [
    'exposeSolver',
    'exposeSolvers',
    'transfer',
    'RetryAfterError',
    'TaskContext',
    'WorkerSource',
    'WorkerOf',
  ],
  'Adapt workers': ['namedSolver', 'spreadArgs', 'withPayload'],
  'Feed a pool': [
    'pullFrom',
    'mapAsync',
    'fromDemand',
    'fromThread',
    'exposeScheduler',
    'Scheduler',
    'PausableObservable',
  ],
  Options: ['PoolOptions', 'SolveOptions', 'TaskOptions', 'Retry', 'Recycle', 'Overflow'],
  'Handle failures': [
    'Outcome',
    'DeadLetter',
    'RearguardError',
    'TaskError',
    'TaskTimeoutError',
    'WorkerLostError',
    'SpawnError',
    'SourceError',
    'OverflowError',
    'QueueFullError',
    'PoolClosedError',
    'TeardownError',
    'OptionError',
  ],
  'Watch a pool': ['PoolStatus', 'showProgress', 'report', 'trace', 'rearguard/otel'],
  'Resume a job': ['rearguard/journal'],
  'Use many machines': ['createNatsQueue', 'NatsQueue', 'rearguard/nats'],
  'Come from threads.js': ['rearguard/threads'],
  'Test and bundle': ['rearguard/testing', 'bundleWorkers'],
};

/** The sections of a long list of options. */
export const OPTION_TOPICS = {
  'Tasks and workers': ['scheduler', 'worker', 'size', 'concurrencyPerWorker', 'workerData', 'signal'],
  'Many machines': ['connection', 'ackWait', 'replicas'],
  Results: ['ordered', 'processResult', 'processConcurrency', 'onOutcome', 'onProgress'],
  Failures: ['retry', 'timeout', 'gracePeriod', 'deadLetters', 'maxCrashes', 'journal'],
  Backpressure: ['maxQueue', 'queueCapacity', 'resultBytes'],
  Scheduling: ['priority', 'rate', 'key', 'perKey'],
  Messages: ['transferList', 'serializer'],
  'Threads and processes': ['isolation', 'env', 'execArgv', 'resourceLimits'],
  'Starting and stopping': ['recycle', 'startTimeout', 'idleTimeout', 'stopTimeout'],
};

/** The sections of the page of a pool. */
export const POOL_TOPICS = {
  'Run tasks': ['run', 'queue', 'solver', 'map', 'solve', 'iterate', 'outcomes', 'transform'],
  Control: ['pause', 'resume', 'resize', 'setRate', 'broadcast'],
  Watch: ['status$', 'quorum$', 'events', 'size', 'queued', 'utilization'],
  Wait: ['ready', 'room', 'idle', 'completed', 'settled', '[asyncIterator]'],
  End: ['drain', 'close', 'terminate', '[asyncDispose]'],
};
