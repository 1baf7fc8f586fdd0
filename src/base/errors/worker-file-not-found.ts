const CODE = 'REARGUARD_WORKER_FILE_NOT_FOUND';

export const workerFileNotFound = (detail: string): Error =>
  Object.assign(new Error(`Worker file not found: ${detail}`), { code: CODE });

export const isWorkerFileNotFound = (error: unknown): error is Error =>
  (error as { code?: unknown } | undefined)?.code === CODE;
