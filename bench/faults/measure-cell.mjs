import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { BYSTANDERS } from './limits.mjs';

const CELL = fileURLToPath(new URL('./cell.mjs', import.meta.url));
/** A pool that has not settled its tasks by then never will: the longest wait is the timeout of 2 s. */
const LIMIT_MS = 10_000;

/**
 * Runs one cell in a child process, with a timeout.
 *
 * @param {{ peer: string, how: 'once' | 'always', retry?: number }} row
 * @param {string} fault
 */
export function measureCell({ peer, how, retry = 0 }, fault) {
  return new Promise((resolve) => {
    const child = fork(CELL, [peer, fault, how, String(retry)], {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      execArgv: [],
    });
    const settled = new Map();
    let all = false;
    let late = false;
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text) => (stderr += text));
    child.on('message', (message) => {
      if (message.all) all = true;
      else settled.set(message.id, message);
    });
    const limit = setTimeout(() => {
      late = true;
      child.kill('SIGKILL');
    }, LIMIT_MS);
    child.on('close', (exitCode) => {
      clearTimeout(limit);
      const task = settled.get(-1);
      settled.delete(-1);
      const others = [...settled.values()];
      const died = !all && !late;
      resolve({
        peer,
        fault,
        how,
        verdict: verdictOn(task, died),
        error: task && !task.done ? { name: task.name, message: task.message } : undefined,
        died: died ? { exitCode, stderr: firstErrorLine(stderr) } : undefined,
        ms: task && Math.round(task.ms),
        bystanders: {
          of: BYSTANDERS,
          done: others.filter(({ done }) => done).length,
          failed: others.filter(({ done }) => !done).length,
        },
      });
    });
  });
}

function verdictOn(task, died) {
  if (died) return 'crashes the process';
  if (!task) return 'never settles';
  return task.done ? 'runs again and succeeds' : 'rejects';
}

const firstErrorLine = (stderr) =>
  stderr
    .split('\n')
    .find((line) => /\w*Error\b/.test(line))
    ?.trim();
