// The sources import the installed threads.js, where the build has a copy without side effects. That package answers
// SIGINT and SIGTERM with `process.exit(0)`, so it is loaded before the tests, and its listeners are removed.
import { createRequire } from 'node:module';

const listeners = () =>
  (['SIGINT', 'SIGTERM'] as const).flatMap((signal) =>
    process.listeners(signal).map((listener) => ({ signal, listener })),
  );

const before = new Set(listeners().map(({ listener }) => listener));
createRequire(import.meta.url)('threads');
for (const { signal, listener } of listeners()) if (!before.has(listener)) process.off(signal, listener);
