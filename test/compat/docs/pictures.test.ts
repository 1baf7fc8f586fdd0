import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { PICTURES } from '../../../scripts/pictures/draw.mjs';
import { readRun } from '../../../scripts/pictures/read-run.mjs';
import { filesIn, PAGES, read, root } from './pages.js';

const eventsOf = (name: string) => JSON.parse(read(`docs/images/${name}.json`));
const workersOf = ({ attempts }: { attempts: { worker: number | string }[] }) => attempts.map(({ worker }) => worker);

describe.each(Object.entries(PICTURES))('the picture %s', (name, draw) => {
  it('is drawn from its recording', async () => {
    const svg = fileURLToPath(new URL(`docs/images/${name}.svg`, root));
    await expect(draw(eventsOf(name))).toMatchFileSnapshot(svg);
  });

  it('shows a run in which each task has one result', () => {
    const results = eventsOf(name).filter(({ event }: { event: string }) => event === 'result');
    const tasks = readRun(eventsOf(name)).tasks.map((task) => task.name);
    expect(results.map(({ task }: { task: string }) => task).sort()).toEqual(tasks.sort());
  });
});

it('has a picture for each recording, and the guides show them', () => {
  const names = Object.keys(PICTURES).sort();
  expect(filesIn('docs/images', '.json')).toEqual(names.map((name) => `docs/images/${name}.json`));
  const pages = PAGES.map(read).join();
  for (const name of names) expect(pages).toContain(`/images/${name}.svg)`);
});

it('tells what happened where nothing may move', () => {
  const [still, moving] = read('docs/images/run.svg').split('@media (prefers-reduced-motion: no-preference)');
  expect(moving).toContain('animation:');
  expect(still).not.toContain('animation');
  const [shown] = /<g [^>]*opacity="1"><text class="caption"[^>]*>[^<]*/.exec(moving as string) ?? [];
  expect(shown).toContain('Worker 2 dies. Worker 1 runs its task again.');
});

// What the guides say about the pictures.

it('slow-consumer: the scheduler slows down to the pace of the consumer', () => {
  const { tasks } = readRun(eventsOf('slow-consumer'));
  const slowAt = tasks.find(({ name }) => name === 'l')?.resultAt;
  const pace = (from: number, to: number) => {
    const taken = tasks.map(({ takenAt }) => takenAt).filter((ms) => ms >= from && ms < to);
    return ((taken.at(-1) as number) - (taken[0] as number)) / (taken.length - 1);
  };
  expect(pace(0, slowAt)).toBeLessThan(110);
  expect(pace(slowAt + 300, Number.POSITIVE_INFINITY)).toBeGreaterThan(280);
  for (const { takenAt } of tasks) {
    const unfinished = tasks.filter((task) => task.takenAt <= takenAt && task.consumedAt > takenAt);
    expect(unfinished.length).toBeLessThanOrEqual(5);
  }
});

it('lost-worker: only the task of the lost worker runs again', () => {
  const { tasks, workers } = readRun(eventsOf('lost-worker'));
  expect(workers.filter(({ lostAt }) => lostAt !== undefined)).toMatchObject([{ id: 2, replacedBy: 4 }]);
  expect(tasks.filter(({ attempts }) => attempts.length > 1).map(({ name }) => name)).toEqual(['b']);
  expect(tasks.filter(({ name }) => name === 'b').map(workersOf)).toEqual([[2, 1]]);
});

it('lost-host: the two tasks of the lost host run again on the other, about a second later', () => {
  const repeated = readRun(eventsOf('lost-host')).tasks.filter(({ attempts }) => attempts.length > 1);
  expect(repeated.map(workersOf).sort()).toEqual([
    ['1.1', '2.1'],
    ['1.2', '2.2'],
  ]);
  for (const { attempts } of repeated) expect(attempts[1].from - attempts[0].to).toBeLessThan(1_000);
});

it('run: worker 1 runs the task of worker 2 again', () => {
  const { tasks } = readRun(eventsOf('run'));
  expect(tasks.filter(({ attempts }) => attempts.length > 1).map(workersOf)).toEqual([[2, 1]]);
});
