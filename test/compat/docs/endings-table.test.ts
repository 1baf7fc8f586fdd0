// Generates the table of how a stopped job ends, in the guide on graceful shutdown. Each row is run as whole programs.
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { withTable } from '../../support/generated-table.js';
import { start } from '../../support/programs.js';
import { read, root } from './pages.js';
import { projectWith } from './project.js';

const PAGE = 'docs/guides/graceful-shutdown.md';

const WORKER = 'export default (task) => new Promise((resolve) => setTimeout(resolve, 2, task));';

/** `job()` is cut short at its third result. The program prints how it has ended. */
const PRELUDE = `
  import { createPool, drainOnSignals, pullFrom, solveWith, workerPool } from 'rearguard';
  import { count, EMPTY, firstValueFrom, merge, share, Subject, tap } from 'rxjs';

  const worker = new URL('./worker.js', import.meta.url);
  const small = { size: 1, queueCapacity: 4 };
  const observer = { complete: () => console.log('complete'), error: (error) => console.log(error.name) };
  const atThird = (stop) => {
    let results = 0;
    return tap(() => ++results === 3 && stop());
  };
  function* endless() {
    for (;;) yield 1;
  }
  function job({ source$ = pullFrom(endless), hasSignal = false, ...options } = {}) {
    const pool = createPool(worker, small);
    if (hasSignal) drainOnSignals(pool);
    const stop = () => (hasSignal ? process.kill(process.pid, 'SIGTERM') : pool.close());
    return source$.pipe(solveWith(pool, options), atThird(stop));
  }
  function drained(options) {
    const pool$ = workerPool({ ...small, scheduler: endless, worker });
    return pool$.pipe(atThird(() => pool$.drain(options)));
  }`;

/** The programs of each situation, which must all end in the same way. */
const SITUATIONS: Record<string, readonly string[]> = {
  'You have set `onInterrupted`.': ['job({ onInterrupted() {} }).subscribe(observer);'],
  'You called `drain()`, and no task was cancelled.': ['drained().subscribe(observer);'],
  'A `for await` loop reads the results.': [
    'try { for await (const _ of pullFrom(job())); observer.complete(); } catch (error) { observer.error(error); }',
  ],
  'The source is a Subject, and no task was cancelled.': [
    'const source$ = new Subject(); job({ source$ }).subscribe(observer); for (const n of [1, 2, 3]) source$.next(n);',
  ],
  'The subscriber has no `error` callback, is a Subject, or leaves early, as `firstValueFrom` does.': [
    'job().subscribe({ complete: observer.complete });',
    'const results$ = new Subject(); results$.subscribe(observer); job().subscribe(results$);',
    'firstValueFrom(job().pipe(count())).then(observer.complete, observer.error);',
  ],
  'Otherwise, also behind `share`': [
    'job().subscribe(observer);',
    'job().pipe(share()).subscribe(observer);',
    "drained({ waiting: 'cancel' }).subscribe(observer);",
  ],
};

const ENDINGS: Record<string, string> = { 'complete\n': 'completes', 'PoolClosedError\n': '`PoolClosedError`' };

/** Runs a program, and returns the cells of its row. */
async function cellsOf(program: string): Promise<string[]> {
  const home = projectWith({ 'worker.js': WORKER, 'main.js': `${PRELUDE}\n${program}` });
  const { code, stdout, stderr } = await start('node', ['main.js'], home).ended;
  const warnings = [...new Set(stderr.match(/REARGUARD_\w+/g))];
  expect(Object.keys(ENDINGS), `${program}\n${stderr}`).toContain(stdout);
  expect(warnings, program).toEqual(stderr ? ['REARGUARD_INTERRUPTED'] : []);
  expect(stderr.includes('Rearguard has set the exit code to 1.'), program).toBe(code === 1);
  return [ENDINGS[stdout] as string, stderr ? 'yes' : 'no', String(code)];
}

it('a stopped job ends as the guide says', async () => {
  const rows = [['Situation', 'Ending', 'Warning', 'Exit code']];
  for (const [situation, programs] of Object.entries(SITUATIONS)) {
    const all = await Promise.all(programs.map(cellsOf));
    const [cells = []] = all;
    expect(all, situation).toEqual(programs.map(() => cells));
    rows.push([situation, ...cells]);
  }
  await expect(withTable(read(PAGE), 'endings', () => rows)).toMatchFileSnapshot(fileURLToPath(new URL(PAGE, root)));
});

it('a share that follows merge keeps the error from the subscriber, as the doc comment says', async () => {
  const program = "merge(drained({ waiting: 'cancel' }), EMPTY).pipe(share()).subscribe(observer);";
  expect(await cellsOf(program)).toEqual(['completes', 'yes', '1']);
});

it.skipIf(process.platform === 'win32').each([
  ['job({ hasSignal: true }).subscribe({ complete: observer.complete });', 'completes'],
  ['job({ hasSignal: true }).subscribe(observer);', '`PoolClosedError`'],
])('a signal keeps its own exit code: %s', async (program, ending) => {
  expect(await cellsOf(program)).toEqual([ending, 'yes', '143']);
});
