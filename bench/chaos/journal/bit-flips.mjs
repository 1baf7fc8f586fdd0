// Flips one bit in each of many copies of a journal, and resumes the job from each: node bit-flips.mjs SEED
// The variable CRASH_JOB has the job as JSON. Prints { refused, mended, violations } as JSON.
import { readFileSync, writeFileSync } from 'node:fs';
import { workerPool } from '../../../dist/node/index.js';
import { fileJournal, JournalError } from '../../../dist/node/journal.js';
import { inlineWorker } from '../../../dist/node/testing.js';
import { allNames, childrenOf, nameIn, randomFrom, resultOf, streamOf } from './job.mjs';
import { namesIn } from './read-journal.mjs';

const job = JSON.parse(process.env.CRASH_JOB);
const random = randomFrom(process.argv[2]);
const whole = readFileSync(job.journal);
const takenBefore = readFileSync(job.taken, 'utf8').split('\n').slice(0, -1);
const names = new Set(allNames(job));
const copy = `${job.journal}.flipped`;
const report = { refused: 0, mended: 0, violations: [] };

function solve(name, { enqueue }) {
  for (const child of childrenOf(name)) enqueue(child);
  return resultOf(name, job);
}

/** Resumes the job from these bytes, and returns what is wrong. */
async function resume(bytes, replay) {
  writeFileSync(copy, bytes);
  const got = new Set(replay === 'results' ? [] : takenBefore);
  const wrong = [];
  try {
    const journal = fileJournal(copy, { replay });
    const results$ = workerPool({ ...streamOf(job), worker: inlineWorker(solve), size: 1, journal });
    await results$.forEach((result) => void got.add(nameIn(result, job)));
    report.mended++;
    const settled = await namesIn(copy, job, wrong);
    for (const name of names) {
      if (!got.has(name)) wrong.push(`the result of ${name} never reached the consumer`);
      if (!settled.has(name)) wrong.push(`${name} has no outcome`);
    }
  } catch (error) {
    report.refused++;
    if (!(error instanceof JournalError && /damaged/.test(error.message))) wrong.push(`no damage is named: ${error}`);
    if (!readFileSync(copy).equals(bytes)) wrong.push('the journal was refused, and changed');
  }
  for (const name of got) if (!names.has(name)) wrong.push(`the consumer got the wrong result ${name}`);
  return wrong;
}

for (let flip = 0; flip < job.flips && report.violations.length === 0; flip++) {
  // The first and the last records have rules of their own, so each gets a quarter of the flips.
  const edge = Math.floor(random() * Math.min(whole.length, 150));
  const at = [edge, whole.length - 1 - edge][flip % 4] ?? Math.floor(random() * whole.length);
  const bit = Math.floor(random() * 8);
  const bytes = Buffer.from(whole);
  bytes[at] ^= 1 << bit;
  // Only without a replay does it matter what the journal says was taken.
  const replay = random() < 0.5 ? 'results' : 'none';
  report.violations = (await resume(bytes, replay)).map(
    (what) => `bit ${bit} of byte ${at}, replay ${replay}: ${what}`,
  );
}
console.log(JSON.stringify(report));
