// Imitates VS Code's auto-attach preload in "smart" mode, which skips programs in packages unless they have a flag.
const inspector = require('node:inspector');

if (require('node:worker_threads').isMainThread) {
  if (!inspector.url() && process.argv[1].startsWith(__dirname)) inspector.open(0);
  if (inspector.url()) inspector.waitForDebugger();
}
