import { PassThrough } from 'node:stream';
import { Subject } from 'rxjs';
import { expect, it } from 'vitest';
import type { LogLine } from '../../../src/base/types/log-line.js';
import type { FailedAttempt } from '../../../src/base/types/outcome.js';
import type { Observer } from '../../../src/base/types/pool-observer.js';
import type { Task } from '../../../src/base/types/task.js';
import type { PrintedMessage } from '../../../src/platform/node/logs/printed-text.js';
import { openLogs } from '../../../src/platform/node/logs/worker-logs.js';

const WORKER = 7;

/** Captures what one worker prints, and plays its pool. */
function captured() {
  const lines$ = new Subject<LogLine>();
  const lines: LogLine[] = [];
  lines$.subscribe((line) => lines.push(line));
  const logs = openLogs('capture');
  const observers: Observer[] = [];
  logs?.connect(lines$, { add: (observer) => void observers.push(observer) });
  const streams = { stdout: new PassThrough(), stderr: new PassThrough() };
  const hear = logs?.takeOver(WORKER, streams);
  const print = (taskId: number, text: string, attempt = 1): boolean | undefined => {
    const message: PrintedMessage = { printed: { stream: 'stdout', text, at: 0, taskId, attempt } };
    return hear?.(message);
  };
  const [pool = {}] = observers;
  return { pool, lines, streams, hear, print, texts: () => lines.map(({ text }) => text) };
}

const attempt = (number: number, workerId = WORKER): FailedAttempt => ({
  attempt: number,
  error: new Error('no'),
  workerId,
  runTime: 1,
});
const task = (id: number, ...history: FailedAttempt[]): Task => ({ id, history }) as Partial<Task> as Task;
const logged = ({ history }: Task) => history?.map(({ logs }) => logs?.map(({ text }) => text));

it('leaves all other messages to the link', () => {
  const { hear, print } = captured();
  expect([{ type: 'ready' }, undefined, 'text', 7].map((message) => hear?.(message))).toEqual(Array(4).fill(false));
  expect(print(1, 'a line\n')).toBe(true);
});

it('gives each failed attempt its own last lines, those of lost workers too', () => {
  const { pool, print } = captured();
  const failing = task(1, attempt(1), attempt(2), attempt(3));
  pool.started?.(WORKER, [failing], 0);
  print(1, 'first\n', 1);
  // The attempt was lost: nobody is told, and the task is handed out again.
  pool.started?.(WORKER, [failing], 0);
  print(1, `${Array.from({ length: 50 }, (_, i) => i).join('\n')}\n`, 3);
  pool.failed?.(failing, attempt(3), 0);
  expect(logged(failing)).toEqual([['first'], [], Array.from({ length: 20 }, (_, i) => `${i + 30}`)]);
});

it('keeps nothing of a task that has its outcome, even if it goes on printing', () => {
  const { pool, print, texts } = captured();
  const [done, cancelled, failed] = [task(1), task(2), task(3, attempt(1))];
  pool.started?.(WORKER, [done, cancelled, failed], 0);
  pool.done?.(WORKER, [done], 0, 0);
  pool.cancelled?.([cancelled], 'why', 0);
  pool.failed?.(failed, attempt(1), 0);
  for (const id of [1, 2, 3]) print(id, `late ${id}\n`);
  const again = [1, 2, 3].map((id) => task(id, attempt(1)));
  for (const each of again) pool.failed?.(each, attempt(1), 0);
  expect(again.flatMap(logged)).toEqual([[], [], []]);
  expect(texts()).toEqual(['late 1', 'late 2', 'late 3']);
});

it('ends an unfinished line with its task, and at the latest with its worker', () => {
  const { pool, print, texts } = captured();
  pool.started?.(WORKER, [task(1), task(2)], 0);
  print(1, 'of the first');
  pool.done?.(WORKER, [task(2)], 0, 0);
  expect(texts()).toEqual([]);
  pool.done?.(WORKER, [task(1)], 0, 0);
  expect(texts()).toEqual(['of the first']);
  print(3, 'of the worker');
  pool.workerStopped?.(WORKER);
  expect(texts()).toEqual(['of the first', 'of the worker']);
});

it('reads the streams as well, without a task', async () => {
  const { lines, streams } = captured();
  streams.stderr.end('while it loads\n');
  await new Promise((resolve) => streams.stderr.once('end', resolve));
  expect(lines).toMatchObject([{ workerId: WORKER, taskId: undefined, stream: 'stderr', text: 'while it loads' }]);
});

it('with ignore, reads the streams and drops all of it; with inherit, does not touch them', async () => {
  const logs = openLogs('ignore');
  const streams = { stdout: new PassThrough(), stderr: new PassThrough() };
  const terminal = new PassThrough();
  streams.stdout.pipe(terminal);
  expect(logs?.takeOver(WORKER, streams)).toBeUndefined();
  streams.stdout.end('a line\n');
  await new Promise((resolve) => streams.stdout.once('end', resolve));
  expect(terminal.read()).toBeNull();
  expect(openLogs('inherit')).toBeUndefined();
});
