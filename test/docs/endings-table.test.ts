// Generates the table of how a stopped job ends, in the guide on graceful shutdown. Each row is run as whole programs.
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { withTable } from '../support/generated-table.js';
import { projectWith } from '../support/linked-project.js';
import { start } from '../support/programs.js';
import { read, root } from './pages.js';

const PAGE = 'docs/guides/graceful-shutdown.md';

const WORKER = 'export default (task) => new Promise((resolve) => setTimeout(resolve, 2, task));';

/** `job()` is cut short at its third result. The program prints how it has ended. */
const PRELUDE = `
  import { createPool, drainOnSignals, pullFrom, solveWith, workerPool } from 'rearguard';
  import { count, EMPTY, firstValueFrom, lastValueFrom, merge, share, Subject, tap } from 'rxjs';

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

/** How a program has ended: what its subscriber has received, whether it has warned, and its exit code. */
type Ending = readonly [received: string, warning: 'warns' | 'is silent', code: number | null];

/** The programs for each way to read the results, which must all end in the same way. */
const READERS: Record<string, readonly string[]> = {
  '`lastValueFrom`, or `subscribe` with an `error` callback': [
    'lastValueFrom(job()).then(observer.complete, observer.error);',
    'job().subscribe(observer);',
    'job().pipe(share()).subscribe(observer);',
    "drained({ waiting: 'cancel' }).subscribe(observer);",
  ],
  'A `for await` loop': [
    'try { for await (const _ of pullFrom(job())); observer.complete(); } catch (error) { observer.error(error); }',
  ],
  '`subscribe` without an `error` callback': ['job().subscribe({ complete: observer.complete });'],
};

const SENTENCES: Record<string, string> = {
  'PoolClosedError, warns, 0': 'You get a `PoolClosedError` and a warning.',
  'PoolClosedError, is silent, 0': 'You get a `PoolClosedError`.',
  'complete, warns, 1': 'The job completes with a warning, and the exit code is 1.',
};

async function endingOf(program: string): Promise<Ending> {
  const home = projectWith({ 'worker.js': WORKER, 'main.js': `${PRELUDE}\n${program}` });
  const { code, stdout, stderr } = await start('node', ['main.js'], home).ended;
  const warnings = [...new Set(stderr.match(/REARGUARD_\w+/g))];
  expect(warnings, `${program}\n${stderr}`).toEqual(stderr ? ['REARGUARD_INTERRUPTED'] : []);
  expect(stderr.includes('Rearguard has set the exit code to 1.'), program).toBe(code === 1);
  return [stdout.trimEnd(), stderr ? 'warns' : 'is silent', code];
}

it('a stopped job ends as the guide says', async () => {
  const rows = [['You read the results with', 'When the job is cut short']];
  for (const [reader, programs] of Object.entries(READERS)) {
    const endings = (await Promise.all(programs.map(endingOf))).map((each) => each.join(', '));
    const [ending = ''] = endings;
    expect(endings, reader).toEqual(programs.map(() => ending));
    rows.push([reader, SENTENCES[ending] ?? ending]);
  }
  await expect(withTable(read(PAGE), 'endings', () => rows)).toMatchFileSnapshot(fileURLToPath(new URL(PAGE, root)));
});

it.each<[string, string, Ending]>([
  ['has onInterrupted', 'job({ onInterrupted() {} }).subscribe(observer);', ['complete', 'is silent', 0]],
  ['is drained without a cancelled task', 'drained().subscribe(observer);', ['complete', 'is silent', 0]],
  [
    'reads a Subject',
    'const source$ = new Subject(); job({ source$ }).subscribe(observer); for (const n of [1, 2, 3]) source$.next(n);',
    ['complete', 'warns', 0],
  ],
  [
    'reads a Subject, and has cancelled tasks',
    `const scheduler = new Subject();
    const pool$ = workerPool({ size: 1, scheduler, worker });
    pool$.subscribe(observer);
    for (const n of [1, 2, 3]) scheduler.next(n);
    pool$.drain({ waiting: 'cancel' });`,
    ['PoolClosedError', 'warns', 0],
  ],
])('a stopped job that %s ends as the text around the table says', async (_, program, ending) => {
  expect(await endingOf(program)).toEqual(ending);
});

it.each([
  'firstValueFrom(job().pipe(count())).then(observer.complete, observer.error);',
  'const results$ = new Subject(); results$.subscribe(observer); job().subscribe(results$);',
  "merge(drained({ waiting: 'cancel' }), EMPTY).pipe(share()).subscribe(observer);",
])('the error reaches nobody, as the doc comment of onInterrupted says: %s', async (program) => {
  expect(await endingOf(program)).toEqual(['complete', 'warns', 1]);
});

it.skipIf(process.platform === 'win32').each([
  ['job({ hasSignal: true }).subscribe({ complete: observer.complete });', 'complete'],
  ['job({ hasSignal: true }).subscribe(observer);', 'PoolClosedError'],
])('a signal keeps its own exit code: %s', async (program, ending) => {
  expect(await endingOf(program)).toEqual([ending, 'warns', 143]);
});
