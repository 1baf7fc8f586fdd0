// Whatever has happened to the files that its workers read, a complete incremental build gives what a clean one would.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { saveWith } from 'rearguard';
import { Subject, takeUntil } from 'rxjs';
import { expect, it } from 'vitest';
import { incrementalProject, workerOf } from '../support/incremental-project.js';
import { runs, runsMs } from '../support/property-runs.js';

const NAMES = ['a', 'b', 'c'] as const;

/** Each page depends on other things: `a` on a computed import, `b` on a file that no task names, `c` on a listing. */
const WORKER = workerOf(
  `async ({ name, file, text }) => {
  const optional = (path) => (fs.existsSync(at(path)) ? read(path) : undefined);
  const own = {
    a: async () => (await import('./late-' + name + '.mjs')).default,
    b: () => optional('table'),
    c: () => fs.readdirSync(at('folder')).length - 1,
  };
  return { name, page: [text, optional('pages/' + file), local, installed, await own[name]()].join() };
}`,
  "import local from './local.mjs';\nimport installed from 'installed';",
);

/** A version is a digit. Version 0 of a task or of a data file is its absence. */
const FILES = {
  'local.mjs': (version: number) => `export default ${version};`,
  'late-a.mjs': (version: number) => `export default ${version};`,
  'node_modules/installed/index.js': (version: number) => `module.exports = ${version};`,
  table: textOf,
  'folder/entry': textOf,
  'pages/a.md': textOf,
  'pages/b.md': textOf,
  'pages/c.md': textOf,
};

function textOf(version: number): string | undefined {
  return version === 0 ? undefined : String(version);
}

type Name = (typeof NAMES)[number];
type Part = keyof typeof FILES | Name;
type Versions = Record<Part, number>;

const PARTS = [...Object.keys(FILES), ...NAMES] as Part[];

/** There are few versions, so that an edit is often undone. Most edits are of pages, because others rerun all. */
const parts = fc.oneof(fc.constantFrom(...PARTS), fc.constantFrom(...NAMES.map((name) => `pages/${name}.md` as const)));
const edits = fc.record({ part: parts, version: fc.nat(2) });

const steps = fc.record({
  before: fc.array(edits, { minLength: 1, maxLength: 2 }),
  /** An edit when the run reads the task at this position, or saves the result at it. */
  during: fc.option(fc.record({ edit: edits, at: fc.nat(5), isUndone: fc.boolean() }), { freq: 2 }),
  /** Counts reads and saves too. */
  killAt: fc.option(fc.nat(5), { freq: 2 }),
});

type Step = typeof steps extends fc.Arbitrary<infer V> ? V : never;

/** The page `a` always stays, because an empty input fails. */
const tasksOf = (versions: Versions) =>
  NAMES.filter((name) => name === 'a' || versions[name] > 0).map((name) => ({
    name,
    file: `${name}.md`,
    text: versions[name],
  }));

function cleanPage(name: Name, versions: Versions): string {
  const own = { a: versions['late-a.mjs'], b: textOf(versions.table), c: Math.sign(versions['folder/entry']) };
  const code = [versions['local.mjs'], versions['node_modules/installed/index.js']];
  return [versions[name], textOf(versions[`pages/${name}.md`]), ...code, own[name]].join();
}

function newSite(isolation: 'thread' | 'process', size: number) {
  const project = incrementalProject({ 'worker.mjs': WORKER, 'folder/first': '' });
  const journalFiles = ['', '-wal', '.reads'].map((suffix) => project.path + suffix);
  const versions = {} as Versions;
  const destination = new Map<string, string>();

  /** Returns the edit that undoes this one. */
  function edit({ part, version }: Step['before'][number]): Step['before'][number] {
    const undo = { part, version: versions[part] };
    versions[part] = version;
    if (!(part in FILES)) return undo;
    const text = FILES[part as keyof typeof FILES](version);
    if (text === undefined) rmSync(project.at(part), { force: true });
    else project.write({ [part]: text });
    return undo;
  }

  /** Returns the names of the pages that were saved. A kill keeps the journal's files as they are at that moment. */
  async function build({ during, killAt }: Partial<Step> = {}): Promise<string[]> {
    const tasks = tasksOf(versions);
    const saved: string[] = [];
    const killed$ = new Subject<void>();
    let snapshot: [string, Buffer][] | undefined;
    let undo: ReturnType<typeof edit> | undefined;
    let events = 0;

    function event(): void {
      if (events === during?.at) undo = edit(during.edit);
      if (events++ !== killAt) return;
      snapshot = journalFiles.filter((file) => existsSync(file)).map((file) => [file, readFileSync(file)]);
      killed$.next();
    }

    function* read(): Generator<unknown> {
      for (const task of tasks) {
        event();
        yield task;
      }
    }

    function save(result: unknown): void {
      const { name, page } = result as { name: string; page: string };
      event();
      if (snapshot) return;
      destination.set(name, page);
      saved.push(name);
    }

    const journal = { id: (task: unknown) => (task as { name: string }).name };
    // A page fails if its file vanishes between two calls.
    const job$ = project.job(read, { isolation, size, queueCapacity: 1, journal, deadLetters() {} });
    await job$.pipe(saveWith(save), takeUntil(killed$)).forEach(() => {});
    await job$.terminate();
    await project.unlocked();
    if (snapshot) for (const file of journalFiles) rmSync(file, { force: true });
    for (const [file, bytes] of snapshot ?? []) writeFileSync(file, bytes);
    if (undo && during?.isUndone) edit(undo);
    return saved;
  }

  for (const part of PARTS) edit({ part, version: 1 });
  return { versions, destination, edit, build };
}

async function check(isolation: 'thread' | 'process', size: number, planned: Step[]): Promise<void> {
  const { versions, destination, edit, build } = newSite(isolation, size);
  await build();
  for (const step of [...planned, { before: [], during: null, killAt: null }]) {
    for (const each of step.before) edit(each);
    await build(step);
    if (step.during || step.killAt !== null) continue;
    const names = tasksOf(versions).map(({ name }) => name);
    expect(names.map((name) => destination.get(name))).toEqual(names.map((name) => cleanPage(name, versions)));
  }
  expect(await build(), 'pages that ran without a change').toEqual([]);
}

it.each([
  ['thread', 100],
  ['process', 40],
] as const)(
  'gives the site of a clean build after edits of tasks, modules, packages and data, and after kills: %s',
  (isolation, count) =>
    fc.assert(
      fc.asyncProperty(fc.constantFrom(1, 1, 2), fc.array(steps, { minLength: 2, maxLength: 4 }), (size, planned) =>
        check(isolation, size, planned),
      ),
      runs(count),
    ),
  runsMs(600_000),
);
