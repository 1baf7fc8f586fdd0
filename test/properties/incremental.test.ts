// Whatever has happened to a site and to its earlier builds, a complete incremental build gives what a clean one would.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { saveWith, solveWith, workerPool } from 'rearguard';
import { fileJournal, JournalError } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { identity, type Observable, Subject, takeUntil } from 'rxjs';
import { expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { folder } from '../support/journaled.js';
import { runs, runsMs } from '../support/property-runs.js';
import { waitUntil } from '../support/wait-for.js';
import { warnings } from '../support/warnings.js';

interface Page {
  readonly name: string;
  readonly text: string;
}

/** A page with this text fails. */
const BAD = 'bad';
const BROKEN = new Error('broken');

/** There are few names, texts and versions, so that an edit is often undone. */
const edits = fc.array(
  fc.record({ name: fc.constantFrom(...'abcde'), text: fc.constantFrom('one', 'two', BAD, undefined) }),
  { maxLength: 3 },
);

const steps = fc.record({
  edits,
  /** Goes back to the pages and the version before the previous step. */
  undoes: fc.constantFrom(false, false, true),
  changesVersion: fc.constantFrom(false, false, false, true),
  isReversed: fc.boolean(),
  incremental: fc.constantFrom(true, true, true, false),
  ending: fc.constantFrom('complete', 'kill', 'kill', 'drain', 'unsubscribe', 'failed save', 'failed input'),
  /** The number of reads, calls and saves before the ending. */
  endsAfter: fc.nat(14),
});

/** How the job says which version it is. */
type Versioning = 'none' | 'job' | 'workerData' | 'workerData of a named job' | 'code';

const scenarios = (...versionings: Versioning[]) =>
  fc.record({
    versioning: fc.constantFrom(...versionings),
    ordered: fc.boolean(),
    replay: fc.constantFrom('none' as const, 'results' as const),
    hasSecondJournal: fc.boolean(),
    /** Whether a build subscribes to the Observable of an earlier one, if that has the same options. */
    resubscribes: fc.boolean(),
    /** Whether the last worker writes the site, and not the save. */
    writesInWorker: fc.boolean(),
    queueCapacity: fc.constantFrom(1, 2, 64),
    /** What the reads, calls and saves take in turn. Acknowledgements are stored every 50 ms. */
    delays: fc.array(fc.constantFrom(0, 5, 60), { minLength: 1, maxLength: 5 }),
    steps: fc.array(steps, { minLength: 2, maxLength: 7, size: 'max' }),
  });

type ValueOf<A> = A extends fc.Arbitrary<infer V> ? V : never;
type Scenario = ValueOf<ReturnType<typeof scenarios>>;
type Step = ValueOf<typeof steps>;

/** A site whose builds can be stopped and killed. */
function newSite(scenario: Scenario) {
  const { versioning, ordered, replay, hasSecondJournal, queueCapacity, delays } = scenario;
  const hasThreads = versioning === 'code';
  const writesInWorker = scenario.writesInWorker && (hasSecondJournal || !hasThreads);
  const home = folder();
  const journals = ['first', 'second'].map((name) => join(home, name));
  const journalFiles = journals.flatMap((path) => [path, `${path}-wal`]);
  const workerFile = join(home, 'render.mjs');
  const output = new Map<string, string>();
  const jobs = new Map<string, ReturnType<typeof newJob>>();
  const stop$ = new Subject<void>();
  let current: { pages: Page[]; step: Step; events: number; ran: string[]; drain(): void };
  /** The journals at the moment of a kill. The run then goes on, but changes nothing that a later one sees. */
  let snapshot: [string, Buffer][] | undefined;

  async function event(kind: 'input' | 'call' | 'save'): Promise<void> {
    const { ending, endsAfter } = current.step;
    const count = current.events++;
    if (count >= endsAfter && ending === `failed ${kind}`) throw BROKEN;
    if (count === endsAfter && ending === 'drain') current.drain();
    if (count === endsAfter && ending === 'unsubscribe') stop$.next();
    if (count === endsAfter && ending === 'kill') {
      snapshot = journalFiles.filter((file) => existsSync(file)).map((file) => [file, readFileSync(file)]);
    }
    if (!hasThreads) await wait(delays[count % delays.length] as number);
  }

  function restoreSnapshot(): void {
    if (!snapshot) return;
    for (const file of journalFiles) rmSync(file, { force: true });
    for (const [file, bytes] of snapshot) writeFileSync(file, bytes);
    snapshot = undefined;
  }

  function write({ name, text }: Page): void {
    if (!snapshot) output.set(name, text);
  }

  async function call(page: Page, isLast: boolean): Promise<Page> {
    current.ran.push(page.name);
    if (isLast && writesInWorker) write(page);
    await event('call');
    return page;
  }

  async function* read(): AsyncGenerator<Page> {
    for (const page of current.pages) {
      await event('input');
      yield page;
    }
  }

  function newJob(incremental: boolean, version: number) {
    const id = ({ name }: Page): string => name;
    const job = { job: `site ${version}`, 'workerData of a named job': 'site' }[versioning as string];
    const render = inlineWorker(({ name, text }: Page) =>
      text === BAD ? Promise.reject(new Error(BAD)) : call({ name, text: `${text} ${version}` }, !hasSecondJournal),
    );
    const pool$ = workerPool<Page, Page>({
      scheduler: read,
      worker: hasThreads ? pathToFileURL(workerFile) : render,
      workerData: versioning.startsWith('workerData') ? version : undefined,
      size: hasThreads ? 1 : 2,
      ordered,
      queueCapacity,
      deadLetters() {},
      onInterrupted() {},
      journal: fileJournal(journals[0] as string, {
        id,
        incremental,
        job,
        replay: hasSecondJournal ? 'results' : replay,
      }),
    });
    const journal = fileJournal(journals[1] as string, { id, incremental, replay });
    const publish = inlineWorker((page: Page) => call(page, true));
    const site$: Observable<Page> = pool$.pipe(
      hasSecondJournal ? solveWith(publish, { size: 1, ordered, journal, onInterrupted() {} }) : identity,
      saveWith(async (page: Page) => {
        if (!writesInWorker && current.step.ending !== 'failed save') write(page);
        await event('save');
        if (!writesInWorker) write(page);
        return page;
      }),
      takeUntil(stop$),
    );
    return { site$, drain: () => void pool$.drain() };
  }

  async function build(pages: Page[], version: number, step: Step) {
    const code = `export default ({ name, text }) => text === '${BAD}' ? JSON.parse('') : { name, text: text + ' ${version}' };`;
    if (hasThreads) writeFileSync(workerFile, code);
    const key = `${step.incremental} ${hasThreads || version}`;
    const job = (scenario.resubscribes && jobs.get(key)) || newJob(step.incremental, version);
    jobs.set(key, job);
    current = { pages, step, events: 0, ran: [], drain: job.drain };
    const results: Page[] = [];
    const error: unknown = await job.site$.forEach((page) => void results.push(page)).catch(identity);
    // Calls and saves can outlast the subscription.
    const locked = () => journals.filter((path) => existsSync(`${path}.lock`));
    await (hasThreads ? waitUntil(() => locked().length === 0) : wait(1_000));
    expect(locked(), 'journals that are still locked').toEqual([]);
    restoreSnapshot();
    const isCutShort = step.ending !== 'complete' && current.events > step.endsAfter;
    return { results, error, isCutShort, ran: current.ran };
  }

  return { build, output };
}

async function check(scenario: Scenario): Promise<void> {
  const { build, output } = newSite(scenario);
  // The index is never removed, because an empty input fails.
  let state = {
    texts: { index: 'one', a: 'one', b: 'one', c: 'one' } as Record<string, string | undefined>,
    version: 1,
  };
  let previous = state;
  /** The pages that the last complete build has rendered, and that all builds since have seen unchanged. */
  let upToDate = new Map<string, string>();
  const last = { ...(scenario.steps[0] as Step), edits: [], undoes: false, changesVersion: false };
  for (const planned of [...scenario.steps, { ...last, incremental: true, ending: 'complete' as const }]) {
    // Without the option, a new name is another job.
    const step = { ...planned, incremental: planned.incremental || scenario.versioning === 'job' };
    const edited = {
      texts: { ...state.texts, ...Object.fromEntries(step.edits.map(({ name, text }) => [name, text])) },
      version: step.changesVersion && scenario.versioning !== 'none' ? 3 - state.version : state.version,
    };
    [previous, state] = [state, step.undoes ? previous : edited];
    const pages = Object.entries(state.texts).flatMap(([name, text]) => (text ? [{ name, text }] : []));
    if (step.isReversed) pages.reverse();
    const clean = new Map(
      pages.filter(({ text }) => text !== BAD).map(({ name, text }) => [name, `${text} ${state.version}`]),
    );
    upToDate = new Map([...upToDate].filter(([name, text]) => clean.get(name) === text));

    const { results, error, isCutShort, ran } = await build(pages, state.version, step);
    expect(
      ran.filter((name) => upToDate.has(name)),
      'pages that ran without a change',
    ).toEqual([]);
    // A run without the option may refuse a change.
    const isExpected =
      error === BROKEN || (error as Error)?.cause === BROKEN || (!step.incremental && error instanceof JournalError);
    if (!isExpected) expect(error).toBeUndefined();
    if (!step.incremental || isCutShort) continue;

    for (const name of output.keys()) if (!clean.has(name)) output.delete(name);
    expect(output).toEqual(clean);
    upToDate = clean;
    if (scenario.replay === 'none') continue;
    const inOrder = (entries: string[][]) => (scenario.ordered ? entries : entries.sort());
    expect(inOrder(results.map(({ name, text }) => [name, text]))).toEqual(inOrder([...clean]));
  }
}

it(
  'gives the site of a clean build after edits, stops and kills, and renders no page that is up to date',
  () =>
    fc.assert(
      fc.asyncProperty(scenarios('none', 'none', 'job', 'job', 'workerData', 'workerData of a named job'), (scenario) =>
        inVirtualTime(() => check(scenario)),
      ),
      runs(400),
    ),
  runsMs(600_000),
);

it(
  'gives the site of a clean build if the worker file is edited too',
  () => {
    warnings();
    return fc.assert(fc.asyncProperty(scenarios('code'), check), runs(40));
  },
  runsMs(600_000),
);
