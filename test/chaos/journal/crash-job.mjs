import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { allNames, hasSegments, nameIn, ROWS, resultNames, taskOf, tasksOf } from './job.mjs';
import { commandOf, isCommand, linesOf, partialOf, runOnce } from './process.mjs';
import { contentOf } from './read-journal.mjs';

/**
 * Runs a job, kills it at random moments, and starts it again until it is complete, and then once more. After each run
 * it checks the journal against what the workers and the consumer have noted. The folder stays if something is wrong.
 *
 * @param {ReturnType<typeof import('./job.mjs').jobOf>} kind
 * @param {() => number} random
 */
export async function crashJob(kind, random) {
  const folder = mkdtempSync(join(tmpdir(), 'journal-crashes-'));
  const job = { ...kind };
  for (const name of ['journal', 'tasks', 'begun', 'taken']) job[name] = join(folder, name);
  writeFileSync(job.tasks, `${tasksOf(job).join('\n')}\n`);
  for (const path of isCommand(job) ? [job.begun] : [job.begun, job.taken]) writeFileSync(path, '');
  /** @type {string[]} */
  const violations = [];
  const report = {
    kills: 0,
    again: 0,
    twice: 0,
    written: 0,
    orphaned: 0,
    replayed: 0,
    cutReplays: 0,
    violations,
    folder,
  };
  const tasks = allNames(job);
  const names = new Set(tasks.flatMap((task) => resultNames(task, job)));
  let seen = { begun: [], taken: [], settled: new Set() };
  let startMs = 300;

  /** Returns whether the job is complete. */
  async function run({ holdsAt, holdsRow, ...moment } = {}) {
    const end = await runOnce(commandOf(job), { ...job, holdsAt, holdsRow }, moment);
    startMs = end.startMs ?? startMs;
    if (end.wasKilled) report.kills++;
    else if (end.code !== 0) violations.push(`the run ended with ${end.code}: ${end.stderr.slice(0, 2000)}`);
    const before = seen;
    seen = {
      begun: linesOf(job.begun),
      taken: savedIn(existsSync(partialOf(job)) ? partialOf(job) : job.taken, job),
      ...(await contentOf(job, violations)),
    };
    violations.push(...afterRun(job, names, before, seen));
    if (isCommand(job) && existsSync(job.taken)) violations.push(...wholeOutput(job, names));
    // A run deletes the orphans of earlier runs before it starts a task.
    if (seen.begun.length > before.begun.length) report.orphaned += seen.orphans;
    for (const rows of replayedRows(job, before, seen)) {
      report.replayed += rows;
      if (end.wasKilled && rows > 0 && rows < ROWS.large) report.cutReplays++;
    }
    return !end.wasKilled;
  }

  /** Aims the kills at the life of a segment: two while tasks write theirs, one at an outcome, and then at its replay. */
  function momentForSegments() {
    const oneOf = (rows) => rows[Math.floor(random() * rows.length)];
    const large = tasks.filter((task) => hasSegments(task, job));
    const middleOf = (task) => oneOf(resultNames(task, job).slice(ROWS.afterFirstSegment, ROWS.large / 2 + 2));
    const workMs = random() * job.workMs;
    if (report.kills === 0) {
      const row = middleOf(large[0]);
      return { holdsRow: row, stuck: row };
    }
    if (report.kills === 1) return { workMs, stuck: middleOf(large.at(-1)) };
    if (report.kills > 3) return { workMs: workMs / 4 };
    // Only the loss of a row that was never saved would be noticed.
    const unsaved = large.flatMap((task) => resultNames(task, job)).filter((row) => !seen.taken.includes(row));
    const stored = unsaved.filter((row) => seen.settled.has(taskOf(row)));
    return { holdsRow: oneOf(stored) ?? oneOf(unsaved) };
  }

  function nextMoment() {
    if (job.yields && !isCommand(job)) return momentForSegments();
    const [kind, share, other] = [random(), random(), random()];
    // A consumer that awaits kills the process itself, while it is busy with its n-th new result.
    const canHold = !isCommand(job);
    // The last kill comes so late that the pool can finish while the consumer holds its result.
    const unsaved = names.size - new Set(seen.taken).size;
    if (canHold && report.kills === job.kills - 1) return { holdsAt: Math.max(1, unsaved - Math.floor(share * 600)) };
    // The first kill must interrupt the job, however late it arrives.
    const stuck = report.kills === 0 ? tasksOf(job).at(-1) : undefined;
    // This kill arrives while the process is starting and reading the journal.
    if (kind < 0.15) return { startMs: (0.5 + share / 2) * startMs, stuck };
    if (kind < 0.3 && canHold) return { holdsAt: 1 + Math.floor(share * 20) };
    return { workMs: share * other * job.workMs, stuck };
  }

  for (let isComplete = false; !isComplete;) {
    isComplete = await run(report.kills < job.kills ? { ...nextMoment(), isGroup: random() < 0.5 } : undefined);
    if (violations.length > 0) return report;
  }
  // The saves that have failed are still due, and one run without failures must make up for all of them.
  if (job.failureRate) {
    job.failureRate = 0;
    await run();
  }
  violations.push(...atEnd(job, tasks, names, seen));
  report.written = seen.segments + report.orphaned;
  report.again = seen.begun.length - tasks.length;
  report.twice = seen.taken.length - names.size;
  if (violations.length > 0) return report;
  const { taken } = seen;
  await run();
  // A child task has no fixed place in the order: it depends on when its parent was done.
  const textOf = (saved) => (job.ordered && job.children ? saved.toSorted() : saved).join();
  if (textOf(seen.taken) !== textOf(taken)) {
    violations.push(
      `another run of the complete job has changed what was saved: ${taken.length} results, then ${seen.taken.length}`,
    );
  }
  if (violations.length === 0) rmSync(folder, { recursive: true, force: true });
  return report;
}

const savedIn = (path, job) => linesOf(path).map((line) => (isCommand(job) ? nameIn(line, job) : line));

/** For each task whose segments were stored before a run, returns how many of its rows that run has saved. */
function replayedRows(job, before, { taken }) {
  const saved = taken.slice(before.taken.length);
  const stored = [...before.settled].filter((task) => hasSegments(task, job));
  return stored.map((task) => saved.filter((row) => taskOf(row) === task).length);
}

/** Checks the invariants that must hold after every run. */
function* afterRun(job, names, before, { begun, taken, settled }) {
  for (const name of begun.slice(before.begun.length)) {
    if (before.settled.has(name)) yield `${name} was executed again after its outcome was stored`;
  }
  for (const name of before.settled)
    if (!settled.has(name)) yield `the outcome of ${name} has disappeared from the journal`;
  // The rows of a generator are delivered before its outcome is stored. Only the command holds them back.
  const isStoredFirst = !job.yields || isCommand(job);
  const once = new Set();
  for (const name of taken) {
    if (!names.has(name)) yield `the consumer got the wrong result ${name}`;
    else if (isStoredFirst && !settled.has(taskOf(name)))
      yield `the result of ${name} was delivered, and is not in the journal`;
    if (once.has(name) && isCommand(job)) yield `the result of ${name} appears twice in the output`;
    once.add(name);
  }
}

/** Checks the invariants that must hold once the job is complete. */
function* atEnd(job, tasks, names, { taken, settled, orphans }) {
  const saved = new Set(taken);
  for (const task of tasks) if (!settled.has(task)) yield `${task} has no outcome`;
  for (const name of names) {
    if (!saved.has(name)) yield `the result of ${name} is lost: the consumer has never saved it`;
  }
  if (settled.size !== tasks.length) yield `${settled.size} outcomes of ${tasks.length} tasks`;
  if (orphans > 0) yield `the complete job has ${orphans} segments that no outcome names`;
  if (existsSync(partialOf(job))) yield 'the complete job has left its partial file';
}

/** Whenever the command's output exists, it is that of a complete run. */
function* wholeOutput(job, names) {
  const taken = savedIn(job.taken, job);
  if (taken.toSorted().join() !== [...names].sort().join()) {
    yield `the output is not that of a complete run: it has ${taken.length} lines for ${names.size} results`;
  }
  if (readFileSync(job.taken).at(-1) !== 0x0a) yield 'the output ends with a torn line';
  const ofScheduler = taken.filter((name) => !name.includes('/'));
  const inOrder = tasksOf(job).flatMap((task) => resultNames(task, job));
  if (job.ordered && ofScheduler.join() !== inOrder.join()) yield 'the output is not in the order of the tasks';
}
