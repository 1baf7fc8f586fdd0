// The numbers of the file descriptors that a worker process inherits from its pool.

/** The pipe from the pool to a worker process: the first descriptor that it inherits after its standard streams. */
export const DOWN_FD = 3;
/** The pipe from the worker to the pool. It is separate from `DOWN_FD`, so that writes can block while reads do not. */
export const UP_FD = 4;
/** This pipe carries no data. It closes when the parent process exits. */
export const LIFELINE_FD = 5;
/** The lease file. */
export const LEASES_FD = 6;
/** A file with the serialized `workerData`, if there is any. The preload reads and closes it. */
export const WORKER_DATA_FD = 7;
