import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readJournal } from '../../dist/node/journal.js';
import { allNames } from './crash-job.mjs';

const RUN = fileURLToPath(new URL('./crash-run.mjs', import.meta.url));
/** A run that takes so many seconds hangs. Seconds in which this process was stopped itself do not count. */
const STALL_SECONDS = 60;

/** The jobs take turns, so that each way meets each other one. */
export const jobOf = (number, count) => ({
  count,
  children: number % 2 === 1,
  size: number % 4 < 2 ? 1 : 4,
  isolation: number % 8 < 4 ? 'thread' : 'process',
  byId: number % 3 === 1,
  ordered: number % 5 === 4,
  syncMs: number % 7 === 6 ? 'always' : 1000,
});

const linesOf = (path) => (existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []);

/**
 * Runs a job, kills it at random moments, and starts it again until it is complete. Checks after each kill what the
 * journal holds, against what the workers and the consumer have noted.
 *
 * @param {ReturnType<typeof jobOf>} job
 * @param {{ kills: number, random: () => number }} options `kills`: after so many, the job may finish
 */
export async function crashMission(job, { kills, random }) {
  const folder = mkdtempSync(join(tmpdir(), 'journal-crashes-'));
  const paths = Object.fromEntries(['journal', 'begun', 'taken'].map((name) => [name, join(folder, name)]));
  const violations = [];
  const report = { kills: 0, torn: 0, again: 0, twice: 0, violations };
  /** Tasks that had an outcome before the last kill, and tasks whose outcome the consumer had. */
  let settled = new Set();
  let delivered = new Set();
  let begunBefore = 0;
  try {
    for (;;) {
      // Some are killed while they start, and most while they work.
      const startMs = random() < 0.15 ? random() * 400 : undefined;
      const moment = report.kills < kills ? { startMs, workMs: random() * random() * 150 } : undefined;
      const { code, stderr, wasKilled } = await runOnce({ ...job, ...paths }, moment);
      const begun = linesOf(paths.begun);
      for (const name of begun.slice(begunBefore)) {
        if (delivered.has(name)) violations.push(`${name} was executed again after its outcome was delivered`);
        else if (settled.has(name)) violations.push(`${name} was executed again after its outcome was stored`);
      }
      begunBefore = begun.length;
      delivered = new Set(linesOf(paths.taken));
      settled = await namesIn(paths.journal, violations);
      for (const name of delivered) {
        if (!settled.has(name)) violations.push(`the outcome of ${name} was delivered, and is not in the journal`);
      }
      if (wasKilled) report.kills++;
      else if (code === 0) break;
      else violations.push(`the run ended with ${code}: ${stderr.slice(0, 2000)}`);
      if (violations.length > 0) return { ...report, folder };
    }
    const names = allNames(job);
    for (const name of names) {
      if (!settled.has(name)) violations.push(`${name} has no outcome`);
      if (!delivered.has(name)) violations.push(`the result of ${name} never reached the consumer`);
    }
    if (settled.size !== names.length) violations.push(`${settled.size} outcomes of ${names.length} tasks`);
    report.torn = (await readJournal(paths.journal).summary()).tornBytes;
    report.again = linesOf(paths.begun).length - names.length;
    report.twice = linesOf(paths.taken).length - names.length;
    return violations.length > 0 ? { ...report, folder } : report;
  } finally {
    if (violations.length === 0) rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the names of the tasks that have an outcome. */
async function namesIn(path, violations) {
  const names = new Set();
  if (!existsSync(path) || readFileSync(path).indexOf('\n') < 0) return names;
  for await (const { task, results } of readJournal(path)) {
    if (names.has(task)) violations.push(`${task} has two outcomes`);
    if (!results[0]?.startsWith(`${task}:`)) violations.push(`${task} has the result ${results[0]?.slice(0, 20)}`);
    names.add(task);
  }
  return names;
}

/**
 * Runs the job until it ends or is killed: `startMs` after the start of the process, or `workMs` after its first result.
 */
function runOnce(job, moment) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [RUN, JSON.stringify(job)], { stdio: ['ignore', 'pipe', 'pipe'] });
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text) => (stderr += text));
    const kill = () => child.kill('SIGKILL');
    let isMoment = false;
    const killNow = () => {
      isMoment = true;
      kill();
    };
    let seconds = 0;
    const timers = [setInterval(() => ++seconds === STALL_SECONDS && kill(), 1000)];
    if (moment?.startMs !== undefined) timers.push(setTimeout(killNow, moment.startMs));
    child.stdout.once('data', () => moment && timers.push(setTimeout(killNow, moment.workMs)));
    child.on('exit', (code, signal) => {
      for (const timer of timers) clearTimeout(timer);
      const wasKilled = signal === 'SIGKILL' && isMoment;
      resolve({ code: code ?? signal, wasKilled, stderr });
    });
  });
}
