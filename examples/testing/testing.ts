import assert from 'node:assert/strict';
import { TaskError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import words from './words.worker.ts';

// The real solver from the worker file, but without a thread.
const counts$ = workerPool({ scheduler: ['one', 'two words'], worker: inlineWorker(words) });
assert.deepEqual(await lastValueFrom(counts$.pipe(toArray())), [1, 2]);

// A test double instead of the real solver.
const doubled$ = workerPool({ scheduler: [1, 2, 3], worker: inlineWorker((task: number) => task * 2) });
assert.deepEqual(await lastValueFrom(doubled$.pipe(toArray())), [2, 4, 6]);

// A test double with hooks. Errors are reported in the same way as from a thread.
const calls: string[] = [];
const broken = inlineWorker(
  (task: string) => {
    throw new RangeError(`no ${task}`);
  },
  { setup: () => calls.push('setup'), teardown: () => calls.push('teardown') },
);
const failing$ = workerPool({ scheduler: ['task'], worker: broken, size: 1 });
await assert.rejects(lastValueFrom(failing$), TaskError);
assert.deepEqual(calls, ['setup', 'teardown']);

console.log('all assertions passed');
