import { describe, expect } from 'vitest';

/** How the workers of the running test are isolated: as processes in `test/processes`, and elsewhere as threads. */
export const isolation = (): 'process' | 'thread' =>
  expect.getState().testPath?.includes('/test/processes/') ? 'process' : 'thread';

/** Runs files of `test/faults` again, from a file of `test/processes`. */
export function describeFaults(...names: string[]): void {
  // With a query it is another module than the one that this process may have run with threads.
  describe.each(names)('%s', (name) => import(/* @vite-ignore */ `../faults/${name}.test.ts?processes`));
}
