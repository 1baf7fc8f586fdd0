// Starts the processes of a job, and kills them.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const POLL_MS = 4;
/** A process counts as hung after this many polls, about a minute. Counting polls excludes time spent suspended. */
const MAX_POLLS = 60_000 / POLL_MS;

/** Whether the job is run by `rearguard run`, which writes the results themselves to the file `taken`. */
export const isCommand = ({ consumer }) => consumer === 'output';

/** The command writes here until it has reached its end. */
export const partialOf = (job) => `${job.taken}.partial`;

/** Returns the complete lines of a file, if it exists. */
export const linesOf = (path) => (existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []);

function runCommandOf(job, worker, flags) {
  const run = [at('../../../dist/node/cli/rearguard.js'), 'run', '--size', `${job.size}`];
  run.push('--journal', job.journal, '--resume', '--output', job.taken, ...(job.ordered ? ['--ordered'] : []));
  return [...run, ...flags, '--isolation', job.isolation, worker, job.tasks];
}

/** The arguments of Node for a run of the job. */
export const commandOf = (job) =>
  isCommand(job) ? runCommandOf(job, at('job.worker.mjs'), ['--lines']) : [at('child.mjs')];

/** The same for an incremental job. */
export const changingCommandOf = (job) =>
  isCommand(job)
    ? runCommandOf(job, job.worker, ['--incremental', '--allow-shrink', ...(job.byId ? ['--id', 'id'] : [])])
    : [at('changing-child.mjs')];

/**
 * Runs Node until it ends or is killed: `startMs` after its start, or `workMs` after it has saved its first result. In the
 * answer, `startMs` is how long that took. No kill waits for the start of a task: it would look like the fault of that task.
 *
 * @param {{ startMs?: number, workMs?: number, stuck?: string, isGroup?: boolean }} moment - `stuck` is a task that takes a
 * minute, or a row after which its task waits for a minute. `isGroup`: the kill also hits the processes that the run has
 * started. Otherwise they must end by themselves.
 */
export function runOnce(args, job, { startMs, workMs, stuck = '', isGroup = false } = {}) {
  const progress = () => {
    const stats = statSync(isCommand(job) ? partialOf(job) : job.taken, { throwIfNoEntry: false });
    return `${stats?.size} ${stats?.mtimeMs}`;
  };
  const before = progress();
  const startedAt = performance.now();
  // Extra certificates make each start slower.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: '', CRASH_JOB: JSON.stringify(job), CRASH_STUCK: stuck };
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  const end = { code: undefined, wasKilled: false, stdout: '', stderr: '', startMs: undefined };
  for (const name of ['stdout', 'stderr']) child[name].setEncoding('utf8').on('data', (text) => (end[name] += text));
  let isMoment = job.holdsAt !== undefined || job.holdsRow !== undefined;
  const kill = (isAll) => {
    try {
      if (isAll) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The processes have already exited.
    }
    child.kill('SIGKILL');
  };
  const killNow = () => {
    isMoment = true;
    kill(isGroup);
  };
  const timers = startMs === undefined ? [] : [setTimeout(killNow, startMs)];
  let polls = 0;
  const poll = () => {
    if (++polls === MAX_POLLS) {
      kill(true);
      for (const stream of [child.stdout, child.stderr]) stream.destroy();
    }
    if (end.startMs !== undefined || progress() === before) return;
    end.startMs = performance.now() - startedAt;
    if (workMs !== undefined) timers.push(setTimeout(killNow, workMs));
  };
  timers.push(setInterval(poll, POLL_MS));
  return new Promise((resolve, reject) => {
    // The `exit` event is too early, because a surviving worker process may still write to the files.
    child.on('error', reject).on('close', (code, signal) => {
      for (const timer of timers) clearTimeout(timer);
      if (polls >= MAX_POLLS) resolve({ ...end, code: 'a hang' });
      else resolve({ ...end, code: code ?? signal, wasKilled: signal === 'SIGKILL' && isMoment });
    });
  });
}
