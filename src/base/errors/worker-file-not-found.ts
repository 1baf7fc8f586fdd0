const CODE = 'REARGUARD_WORKER_FILE_NOT_FOUND';

export const workerFileNotFound = (path: string): Error =>
  Object.assign(new Error(`Worker file not found: ${path}`), { code: CODE });

export const isWorkerFileNotFound = (error: unknown): error is Error =>
  (error as { code?: unknown } | undefined)?.code === CODE;
