// The thread that `checkInThread` starts.

import { parentPort, workerData } from 'node:worker_threads';
import type { DatabaseSyncInstance } from '@photostructure/sqlite';
import { CHECKING, FINISHED, INTEGRITY_CHECK, STARTING } from './integrity-thread.js';

const { binding, uri, state }: { binding: string; uri: string; state: Int32Array } = workerData;
// If the process is already exiting, `waitForThreads` has changed the state, and the check must not begin.
if (Atomics.compareExchange(state, 0, STARTING, CHECKING) === STARTING) {
  try {
    const connection: DatabaseSyncInstance = new (require(binding).DatabaseSync)(':memory:', { timeout: 5000 });
    connection.prepare('ATTACH ? AS db').run(uri);
    try {
      parentPort?.postMessage(connection.prepare(INTEGRITY_CHECK).get().integrity_check);
    } finally {
      connection.exec('DETACH db');
      connection.close();
    }
  } finally {
    Atomics.store(state, 0, FINISHED);
    Atomics.notify(state, 0);
  }
}
