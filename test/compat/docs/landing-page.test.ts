import { expect, it } from 'vitest';
import { read } from './pages.js';

const page = read('docs/index.md');
const reliability = read('docs/internals/reliability.md');

const toNumber = (text: string): number => Number(text.replaceAll(/[,*]/g, ''));

/** The sum of the numbers in the row of a table that begins with `name`. */
function inRow(name: string): number {
  const row = reliability.split('\n').find((line) => line.startsWith(`| ${name} |`));
  const cells = (row as string).split('|').slice(2, -1);
  return cells.map(toNumber).reduce((sum, count) => sum + count);
}

it('has the counts of the last chaos run', () => {
  const tasks = inRow('tasks pulled') + inRow('child tasks');
  const lost = inRow('**tasks lost, duplicated, wrong or hanging**');
  const workers = inRow('workers lost and replaced');
  expect(page).toContain(
    `**${lost}** of ${tasks.toLocaleString('en')} tasks were lost, duplicated or left hanging, although ${workers.toLocaleString('en')} workers died.`,
  );
});

it('has the peak memory of the last pipeline benchmark', () => {
  const peak = /^\| 10 million lines \|[^|]+\| (\d+ MiB)/m.exec(read('docs/internals/performance.md'))?.[1];
  expect(page).toContain(`**${peak}** of peak memory`);
});

it('has the speed range of the last jobs benchmark', () => {
  const rows = read('docs/start/comparison.md').matchAll(/^\|[^|\n]+\| ([\d.]+) ×/gm);
  const speeds = [...rows].map(([, speed]) => Number(speed));
  expect(page).toContain(`**${Math.min(...speeds).toFixed(2)}–${Math.max(...speeds).toFixed(2)} ×** the speed`);
});

it.each(['docs/index.md', 'docs/start/getting-started.md'])('%s installs the file that `npm pack` makes', (file) => {
  const { name, version } = JSON.parse(read('package.json')) as { name: string; version: string };
  expect(read(file)).toContain(`npm install ../rearguard/${name}-${version}.tgz rxjs`);
});
