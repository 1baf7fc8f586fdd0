// The demo of the original pool: random calculations that take up to three seconds. The scheduler runs in a process
// of its own. The controller prints and keeps each result, and prints the states of the quorum whenever one changes.
//   node main.ts [--seed N] [--workers N] [--fast]
import { parseArgs } from 'node:util';
import { fromProcess, type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './arithmetic.worker.ts';
import type scheduler from './scheduler.worker.ts';
import type { Answer } from './tasks.ts';

const { values: given } = parseArgs({
  options: { seed: { type: 'string' }, workers: { type: 'string' }, fast: { type: 'boolean', default: false } },
});
const seed = whole('--seed', given.seed, 0) ?? Math.floor(Math.random() * 10_000);
const size = whole('--workers', given.workers, 1);

function whole(option: string, text: string | undefined, from: number): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= from) return Number(text);
  console.error(`${option} must be an integer of at least ${from}: got "${text}"`);
  process.exit(2);
}

const shown = new Intl.NumberFormat('en', { maximumFractionDigits: 3, useGrouping: false });
const secs = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });

function describe({ task: { operation, a, b }, value }: Answer): string {
  return `${operation}(${a}, ${b}) = ${shown.format(value)}`;
}

console.log(`process: the controller has PID ${process.pid}`);

const tasks: WorkerOf<typeof scheduler> = new URL('./scheduler.worker.ts', import.meta.url);
const worker: WorkerOf<typeof solver> = new URL('./arithmetic.worker.ts', import.meta.url);
const pool$ = workerPool({
  scheduler: fromProcess(tasks, { seed, fast: given.fast }),
  worker,
  size,
  processResult(answer) {
    console.log(`result: ${describe(answer)}, took time: ~${secs.format(answer.task.secs)}secs`);
    return answer;
  },
});

// The original pool polled a shared dictionary for these states. Here, each change is emitted.
pool$.quorum$.subscribe(({ members, allStopped }) => {
  if (members.length === 0) return;
  const states = members.map(({ id, state }) => `${id} ${state}`).join(', ');
  console.log(`quorum: ${states}${allStopped ? ' (all stopped)' : ''}`);
});

const answers = await lastValueFrom(pool$.pipe(toArray()));
answers.sort((one, other) => one.task.number - other.task.number);
console.log(`\n${answers.length} results, in the order of their tasks (seed ${seed}):`);
console.log(answers.map(({ value }) => shown.format(value)).join(', '));
