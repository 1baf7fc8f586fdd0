import { workerData } from 'node:worker_threads';

export const multiply = (value: number): number => value * workerData.factor;
