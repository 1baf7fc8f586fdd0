// Manages the processes of a run, logs their output to files, and records how each one exits.
import { fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { dieWithParentPrefix, killOnExit } from '../../support/launch.mjs';

/** A program on a machine. Each `start` adds an entry to `processes`. */
export function restartable(file, machine, getSettings) {
  const processes = [];
  return {
    machine,
    processes,
    start() {
      processes.push(startProcess(file, machine, { ...getSettings(), name: `${machine.name}-${processes.length}` }));
      return processes.at(-1).ready;
    },
    kill: () => processes.at(-1)?.kill(),
  };
}

/** A process sends `'ready'`, and `{ complete }` or `{ failed }` before it ends by itself: that is what it has `said`. */
function startProcess(file, machine, settings) {
  const { name, folder } = settings;
  const [execPath, ...execArgv] = [...machine.prefix, ...dieWithParentPrefix(), process.execPath];
  const output = openSync(join(folder, `${name}.log`), 'a');
  const child = fork(new URL(file, import.meta.url), [JSON.stringify(settings)], {
    execPath,
    execArgv,
    stdio: ['ignore', output, output, 'ipc'],
  });
  closeSync(output);
  killOnExit(child);
  const self = { name, isKilled: false, said: undefined, ended: undefined };
  const gone = new Promise((resolve) =>
    child.once('close', (code, signal) => {
      self.ended = signal ?? `code ${code}`;
      resolve();
    }),
  );
  child.on('message', (message) => {
    if (message !== 'ready') self.said = message;
  });
  return Object.assign(self, {
    ready: Promise.race([gone, new Promise((resolve) => child.once('message', resolve))]),
    kill() {
      self.isKilled ||= self.ended === undefined;
      child.kill('SIGKILL');
      return gone;
    },
  });
}
