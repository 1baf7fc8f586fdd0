// Logs pool activity, and kills one worker during a task if KILL is set.
const { subscribe } = require('node:diagnostics_channel');
const fs = require('node:fs');
const { isMainThread } = require('node:worker_threads');

for (const event of ['task:end', 'worker:lost']) {
  subscribe(`rearguard:${event}`, () => fs.appendFileSync('events', `${event}\n`));
}

globalThis.killOnce = () => {
  if (!process.env.KILL) return;
  try {
    fs.mkdirSync('killed');
  } catch {
    return;
  }
  if (isMainThread) process.kill(process.pid, 'SIGKILL');
  process.exit(1);
};

// swc does not execute its input, but its worker creates a folder after compiling a file.
const { mkdir } = fs.promises;
fs.promises.mkdir = (...args) => {
  if (!isMainThread) globalThis.killOnce();
  return mkdir(...args);
};
