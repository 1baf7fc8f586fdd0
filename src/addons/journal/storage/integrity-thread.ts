// Runs SQLite's integrity check in a thread, because it is one call that reads the whole file.

import { once } from 'node:events';
import { pathToFileURL } from 'node:url';

export const INTEGRITY_CHECK = 'PRAGMA integrity_check(1)';

/**
 * The thread's code is a text, because a bundled application has no file of this library to start. It only reads,
 * because a connection with write access could delete the write-ahead log when it closes.
 */
const PROGRAM = `const { parentPort, workerData: uri } = require('node:worker_threads');
const database = new (require('node:sqlite').DatabaseSync)(new URL(uri), { timeout: 5000, readOnly: true });
try {
  parentPort.postMessage(database.prepare('${INTEGRITY_CHECK}').get().integrity_check);
} finally {
  database.close();
}`;

/**
 * Resolves with SQLite's verdict once the thread has closed the file, or with undefined if the thread has failed.
 *
 * @param location - a path or a `file:` URL.
 */
export async function checkInThread(location: string | URL): Promise<string | undefined> {
  const { Worker } = process.getBuiltinModule('node:worker_threads');
  const uri = String(location instanceof URL ? location : pathToFileURL(location));
  let verdict: string | undefined;
  try {
    // The flags of the program, such as its preloaded modules, do not concern this thread.
    const thread = new Worker(PROGRAM, { eval: true, execArgv: [], env: {}, workerData: uri });
    thread.on('message', (message: string) => {
      verdict = message;
    });
    await once(thread, 'exit');
  } catch {
    // The program may have no permission to start threads. An error of SQLite recurs when the caller checks by itself.
  }
  return verdict;
}
