import { readdirSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../support/launch.mjs';
import { withFrameworks } from './framework-table.js';
import { filesIn, linksOf, PAGES, printedBy, read, root, shownIn, unboundCode, upToDate } from './pages.js';

const beside = (file: string, path: string): string => posix.join(posix.dirname(file), path);

/** The snippets that a reader can find, because a page shows or links to them, or a doc comment includes them. */
const shown = new Set([
  ...PAGES.flatMap((page) => shownIn(read(page))),
  ...PAGES.flatMap((page) => linksOf(read(page)).map((link) => beside(page, link))),
  ...filesIn('src', '.ts').flatMap((file) =>
    [...read(file).matchAll(/\{@includeCode (\S+)\}/g)].map(([, path]) => beside(file, path as string)),
  ),
]);

describe.each(PAGES)('%s', (page) => {
  // `npm run test:e2e -- --project docs --update` brings the page up to date.
  it('shows the current source and output of its examples', async () => {
    const text = page === 'docs/guides/bundling.md' ? withFrameworks(read(page)) : read(page);
    await expect(await upToDate(text)).toMatchFileSnapshot(fileURLToPath(new URL(page, root)));
  });

  it('shows only code that comes from files', () => {
    expect(unboundCode(read(page))).toEqual([]);
  });
});

// The packages of these two folders include a link to the repository, in which a recursive listing would go round.
const OUTPUTS = readdirSync(new URL('examples/', root), { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && !['demos', 'integrations'].includes(entry.name))
  .flatMap(({ name }) => filesIn(`examples/${name}`, '.out'));

// If no page shows what NAME.ts prints, NAME.out has it.
it.each(OUTPUTS)('%s is what its example prints', async (file) => {
  await expect(await printedBy(file.replace(/\.out$/, '.ts'))).toMatchFileSnapshot(fileURLToPath(new URL(file, root)));
});

it('stdin.ts reads piped input', async () => {
  const program = fileURLToPath(new URL('examples/schedulers/stdin.ts', root));
  const { stdout } = await runProgram(process.execPath, [program], { input: 'two words\nand three more\n' });
  expect(stdout).toBe('2\n3\n');
});

/** This is a stub for a dependency of an example. */
const AROUND = /\/flaky-server\.ts$/;

const TOPICS = [
  'backpressure',
  'errors',
  'flow-control',
  'journal',
  'monitoring',
  'schedulers',
  'shutdown',
  'testing',
  'values',
  'workers',
];

/** Each folder has every worker that its programs need, so that it still runs after a user has copied it. */
const isCopy = (file: string): boolean =>
  !shown.has(file) &&
  TOPICS.map((topic) => `examples/${topic}/${posix.basename(file)}`).some(
    (other) => shown.has(other) && read(other) === read(file),
  );

it.each([
  ...TOPICS.flatMap((topic) => filesIn(`examples/${topic}`, '.ts', '.js')).filter((file) => !isCopy(file)),
  ...filesIn('examples/recipes', '.ts', '.js', '.sh', '.ndjson', '.yaml').filter((file) => !AROUND.test(file)),
  ...filesIn('examples/migration', '.js', '.cjs', '.sh'),
  ...filesIn('examples/getting-started', '.ts', '.js'),
])('%s is shown somewhere', (file) => {
  expect(shown).toContain(file);
});

/** The files that a program imports or starts as workers, by their paths from the root. */
const neededBy = (file: string): string[] =>
  [...read(file).matchAll(/(?:from |import |import\(|new URL\()'(\.[^']+)'/g)].map(([, path]) =>
    beside(file, path as string),
  );

describe.each([...TOPICS, 'brokers', 'getting-started', 'nats', 'recipes'])('a copy of examples/%s', (topic) => {
  const files = filesIn(`examples/${topic}`, '.ts', '.js');
  const needed = files.flatMap(neededBy);

  it('needs no file of another folder', () => {
    expect(needed.filter((file) => !file.startsWith(`examples/${topic}/`))).toEqual([]);
  });

  it('calls each TypeScript file by its real name', () => {
    const compiledNames = needed.filter((file) => file.endsWith('.js') && !files.includes(file));
    expect(compiledNames).toEqual([]);
  });

  it('has no worker that nothing uses or shows', () => {
    const workers = files.filter((file) => file.includes('.worker.'));
    expect(workers.filter((file) => !needed.includes(file) && !shown.has(file))).toEqual([]);
  });
});
