import { createPool, pullFrom, solveWith } from 'rearguard';
import { showProgress } from 'rearguard/terminal';
import { inlineWorker } from 'rearguard/testing';
import { concat, firstValueFrom, timer } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';

const MINUTE = 60_000;
const VIDEOS: number[] = Array(20).fill(2 * MINUTE);
const pass = (minutes: number) => vi.advanceTimersByTimeAsync(minutes * MINUTE);

function virtualPool() {
  vi.useFakeTimers();
  const pool = createPool(inlineWorker({ encode: (ms: number) => firstValueFrom(timer(ms)) }), { size: 2 });
  onTestFinished(async () => {
    await Promise.all([pool.terminate(), pass(3)]);
    vi.useRealTimers();
  });
  const encode = pool.solver('encode');
  return { pool, encode, solve: (tasks: Iterable<number>) => pullFrom(tasks).pipe(solveWith(encode)) };
}

it.each(['stream', 'calls'])('a status that is read once ignores earlier work and idle time: %s', async (kind) => {
  const { pool, encode, solve } = virtualPool();
  solve(Array(100).fill(1)).subscribe();
  await pass(60);
  if (kind === 'stream') solve(VIDEOS).subscribe({ error() {} });
  else void Promise.allSettled(VIDEOS.map((video) => encode.run(video)));
  await pass(11);
  expect(Number(pool.status.remainingTime) / MINUTE).toBeCloseTo(11, 1);
});

it('a job that directly follows another has its own pace', async () => {
  const { pool, solve } = virtualPool();
  concat(solve(Array(100).fill(1)), solve(VIDEOS)).subscribe({ error() {} });
  await pass(11);
  expect(Number(pool.status.remainingTime) / MINUTE).toBeCloseTo(11, 1);
});

it.each([
  ['pool', undefined],
  ['pool', 20],
  ['encode', undefined],
  ['encode', 20],
] as const)('the display of %s with total %s has the same time left for long tasks', async (view, total) => {
  const views = virtualPool();
  const lines: string[] = [];
  using _ = showProgress(views[view], { total, screen: { write: (line) => lines.push(line) } });
  await pass(10);
  views.solve(total ? VIDEOS.values() : VIDEOS).subscribe({ error() {} });
  await pass(11.5);
  expect(lines.at(-1)).toMatch(/^10 of 20 .* 11m ?2\ds left/);
});

it('forgets a quick start, even if the status is read only once', async () => {
  const { pool, solve } = virtualPool();
  solve([...Array(200).fill(1), ...Array(60).fill(MINUTE)]).subscribe({ error() {} });
  await pass(20.1);
  expect(Number(pool.status.remainingTime) / MINUTE).toBeCloseTo(10, 0);
});

it('forgets a pause', async () => {
  const { pool, solve } = virtualPool();
  solve(Array(70).fill(MINUTE)).subscribe({ error() {} });
  await pass(4.5);
  pool.pause();
  await pass(480);
  pool.resume();
  await pass(20.1);
  expect(Number(pool.status.remainingTime) / MINUTE).toBeCloseTo(10, 0);
});
