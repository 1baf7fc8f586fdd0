import { describe, expect } from 'vitest';

/** How the workers of the running test are isolated: as processes in `test/base/process`, and elsewhere as threads. */
export const isolation = (): 'process' | 'thread' =>
  expect.getState().testPath?.includes('/test/base/process/') ? 'process' : 'thread';

/** Runs other test files again on worker processes. Call it from a file in `test/base/process`. */
export function describeOnProcesses(...names: string[]): void {
  // If that folder is moved, its tests must not go on passing on threads.
  if (isolation() !== 'process') throw new Error('This file would run on threads: correct the path in isolation()');
  // The query makes this a separate module from the one that this process may already have run with threads.
  describe.each(names)('%s', (name) => import(/* @vite-ignore */ `../${name}.test.ts?processes`));
}

/**
 * Groups tests that `describeOnProcesses` does not repeat. Use it for main-thread logic, when other tests in the file
 * already cover the part that differs between threads and processes.
 */
export function describeOnThreads(name: string, tests: () => void): void {
  if (isolation() === 'thread') describe(name, tests);
}
