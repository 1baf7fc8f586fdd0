import { expect, it } from 'vitest';
import { read } from './pages.js';

const page = read('docs/index.md');
const reliability = read('docs/internals/reliability.md');

interface Row {
  readonly name: string;
  readonly results: readonly { readonly rate: number }[];
}

interface Load {
  readonly name: string;
  readonly rows: readonly Row[];
}

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] as number;
const toNumber = (text: string): number => Number(text.replaceAll(/[,*]/g, ''));

/** The number in the row of a table that begins with `name`. */
function inRow(name: string): number {
  const row = reliability.split('\n').find((line) => line.startsWith(`| ${name} |`));
  return toNumber(row?.split('|')[2] as string);
}

it('has the counts of the last chaos run', () => {
  const tasks = inRow('tasks pulled') + inRow('child tasks');
  const lost = inRow('**tasks lost, duplicated, wrong or hanging**');
  const workers = inRow('workers lost and replaced');
  expect(page).toContain(
    `**${lost}** of ${tasks.toLocaleString('en')} tasks were lost, duplicated or left hanging, although ${workers.toLocaleString('en')} workers died.`,
  );
});

it('has the largest heap of the last run with a slow consumer', () => {
  const [, table] = /<!-- slow-consumer: begin[\s\S]*?((?:^\|.*\n)+)/m.exec(reliability) as unknown as [string, string];
  const rows = table.split('\n').filter((line) => /^\| \d/.test(line));
  const cells = rows.map((row) => row.split('|').slice(1, -1).map(toNumber));
  const heaps = cells.flatMap(([, , byIterate, , , byProcessResult]) => [byIterate, byProcessResult] as number[]);
  expect(cells.at(-1)?.[0]).toBe(10_000_000);
  expect(page).toContain(`**${Math.ceil(Math.max(...heaps))} MiB** of heap at most, during ten million tasks`);
});

it('has the speed of the last bench', () => {
  const { loads } = JSON.parse(read('docs/charts/bench.json')) as { loads: Load[] };
  const { rows } = loads.find(({ name }) => name === 'tiny') as Load;
  const rate = ({ results }: Row): number => median(results.map((result) => result.rate));
  const own = rate(rows.find(({ name }) => name === 'rearguard') as Row);
  const pools = rows.filter(({ name }) => !/^(rearguard|hand|python)/.test(name));
  const times = Math.floor(own / Math.max(...pools.map(rate)));
  expect(page).toContain(
    `**${(own / 1e6).toFixed(2)} million** tiny tasks a second on two processors, ${times} times as many as the next fastest pool.`,
  );
});

it.each(['docs/index.md', 'docs/start/getting-started.md'])('%s installs the file that `npm pack` makes', (file) => {
  const { name, version } = JSON.parse(read('package.json')) as { name: string; version: string };
  expect(read(file)).toContain(`npm install ../rearguard/${name}-${version}.tgz rxjs`);
});
