// Kills an incremental job whose input and code change between its runs. A task is `{ id, version }`. Its result names
// these and the edition of the worker's code, as in `t5:2:0`, so that a stale result shows.
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { changingCommandOf, isCommand, linesOf, runOnce } from './process.mjs';
import { recordsOf } from './read-journal.mjs';

const SOLVER = new URL('./changing-solver.mjs', import.meta.url);
const WORKER = `import { exposeEdition } from '${SOLVER}';
import edition from './edition.mjs';
export default exposeEdition(edition);
`;

const textOf = (path) => (existsSync(path) ? readFileSync(path, 'utf8') : undefined);
const idOf = (result) => result.split(':')[0];
const latestById = (results) => new Map(results.map((result) => [idOf(result), result]));

/** Returns the next state of a job. Some changes undo the last one, which a killed run may have applied in part. */
function changed({ tasks, edition, previous }, { count }, random) {
  const current = { tasks, edition };
  const kind = random();
  if (kind < 0.25 && previous) return { ...previous, previous: current };
  if (kind < 0.35) return { tasks, edition: edition + 1, previous: current };
  if (kind < 0.45) return { ...current, previous };
  const share = 0.05 + random() / 2;
  const known = new Map(tasks.map((task) => [task.id, task]));
  const next = Array.from({ length: count }, (_, n) => `t${n}`).flatMap((id, n) => {
    if (random() >= share) return known.get(id) ?? [];
    // The first task always stays, because an empty input is refused.
    return n > 0 && random() < 0.3 ? [] : { id, version: Math.floor(random() * 3) };
  });
  return { tasks: random() < 0.2 ? next.reverse() : next, edition, previous: current };
}

/**
 * Like `crashJob`, but the job changes before each run. After every run that is not killed, the journal and the
 * destination must be those of a clean run. The command's output must be that of some complete run, or absent, even
 * after a kill or an input that has broken off.
 *
 * @param {ReturnType<typeof import('./job.mjs').jobOf>} kind
 * @param {() => number} random
 */
export async function crashChangingJob(kind, random) {
  const folder = mkdtempSync(join(tmpdir(), 'journal-crashes-'));
  const job = { ...kind, worker: join(folder, 'worker.mjs') };
  for (const name of ['journal', 'tasks', 'begun', 'taken']) job[name] = join(folder, name);
  writeFileSync(job.worker, WORKER);
  for (const path of isCommand(job) ? [job.begun] : [job.begun, job.taken]) writeFileSync(path, '');
  /** @type {string[]} */
  const violations = [];
  const report = { kills: 0, again: 0, changes: 0, violations, folder };
  let state = { tasks: Array.from({ length: job.count }, (_, n) => ({ id: `t${n}`, version: 0 })), edition: 0 };
  let seen = { begun: [], stored: new Set() };
  let startMs = 300;

  async function run({ isBrokenOff = false, ...moment } = {}) {
    const { tasks, edition } = state;
    writeFileSync(job.tasks, tasks.map((task) => `${JSON.stringify(task)}\n`).join(''));
    if (isBrokenOff) appendFileSync(job.tasks, '{"id":');
    const oldOutput = textOf(job.taken);
    writeFileSync(join(folder, 'edition.mjs'), `export default ${edition};\n`);
    const end = await runOnce(changingCommandOf(job), job, moment);
    startMs = end.startMs ?? startMs;
    if (end.wasKilled) report.kills++;
    else if (end.code !== (isBrokenOff ? 1 : 0))
      violations.push(`the run ended with ${end.code}: ${end.stderr.slice(0, 2000)}`);
    const before = seen;
    seen = { begun: linesOf(job.begun), stored: await storedResults(job, violations) };
    for (const result of seen.begun.slice(before.begun.length)) {
      if (before.stored.has(result)) violations.push(`${result} was executed again, although it is unchanged`);
      if (!seen.stored.has(result)) report.again++;
    }
    // Without ids, an edited task is another task, which cannot overwrite anything.
    if (job.byId) violations.push(...overwritten(seen));
    const expected = tasks.map(({ id, version }) => `${id}:${version}:${edition}`);
    if (end.code === 0) violations.push(...afterCompleteRun(job, expected, seen));
    else if (isCommand(job) && textOf(job.taken) !== oldOutput) {
      // A kill can come just after the output has been replaced.
      if (end.wasKilled && !isBrokenOff) violations.push(...afterCompleteRun(job, expected, seen));
      else violations.push('a run that has failed has changed the output');
    }
  }

  function nextMoment() {
    const isGroup = random() < 0.5;
    // The first kill must interrupt the job, however late it arrives.
    if (report.kills === 0) return { workMs: random() * job.workMs, stuck: state.tasks.at(-1).id, isGroup };
    if (isCommand(job) && random() < 0.3) return { isBrokenOff: random() < 0.5 };
    if (random() < 0.2) return { startMs: (0.5 + random() / 2) * startMs, isGroup };
    return { workMs: random() * random() * job.workMs, isGroup };
  }

  while (report.kills < job.kills && violations.length === 0) {
    await run(nextMoment());
    if (violations.length > 0) return report;
    const { tasks, edition } = state;
    state = changed(state, job, random);
    if (state.tasks !== tasks || state.edition !== edition) report.changes++;
  }
  await run();
  if (violations.length === 0) rmSync(folder, { recursive: true, force: true });
  return report;
}

async function storedResults(job, violations) {
  const stored = new Set();
  for await (const { task, status, results, history } of recordsOf(job, violations)) {
    if (status === 'failed') violations.push(`${task.id} is a dead letter: ${history.at(-1).error.message}`);
    else if (!results[0].startsWith(`${task.id}:${task.version}:`)) violations.push(`${task.id} has ${results[0]}`);
    else stored.add(results[0]);
  }
  return stored;
}

/** An outcome must not outlive what its task has written, because an undone edit would make it valid again. */
function* overwritten({ begun, stored }) {
  const written = latestById(begun);
  for (const result of stored) {
    const latest = written.get(idOf(result));
    if (latest !== result) yield `the journal has ${result}, which a worker has overwritten with ${latest}`;
  }
}

/** `expected` has the results of a clean run. */
function* afterCompleteRun(job, expected, { stored }) {
  yield* differences('the journal', [...stored], expected);
  const taken = linesOf(job.taken).map((line) => (isCommand(job) ? JSON.parse(line) : line));
  // In the log of `saveWith`, the last line of an id stands for a file or a row that has been overwritten.
  const ids = new Set(expected.map(idOf));
  const current = [...latestById(taken).values()].filter((result) => ids.has(idOf(result)));
  yield* differences('the destination', job.consumer === 'saveWith' ? current : taken, expected);
  if (job.ordered && job.consumer !== 'saveWith' && taken.join() !== expected.join()) {
    yield 'the output is not in the order of the tasks';
  }
}

function* differences(place, results, expected) {
  const missing = new Set(expected);
  for (const result of results)
    if (!missing.delete(result)) yield `${place} has the stale or repeated result ${result}`;
  for (const result of missing) yield `${place} lacks the result ${result}`;
}
