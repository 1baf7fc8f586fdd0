import { expect, test } from 'vitest';
import { SpinWait } from '../../../src/platform/spin-wait.js';

/** Creates a thread that gets its tasks from the test. `turns` holds the pending turns of its event loop. */
function thread() {
  const turns: (() => void)[] = [];
  const env = { time: 0 };
  const vigil = new SpinWait(
    10,
    () => env.time,
    (work) => void turns.push(work),
  );
  return {
    env,
    get isAwake() {
      return turns.length > 0;
    },
    turn: () => turns.shift()?.(),
    /** Adds a task `afterMs` after the last one was done. It takes no time; spinning threads check for it. */
    task(afterMs: number) {
      env.time += afterMs;
      vigil.gotWork(env.time);
      vigil.becameIdle(env.time);
    },
  };
}

test('stays awake once a task came soon after the last, and no longer than it may', () => {
  const worker = thread();
  worker.task(1000);
  expect(worker.isAwake).toBe(false);
  worker.task(5);
  expect(worker.isAwake).toBe(true);
  worker.env.time += 9;
  worker.turn();
  expect(worker.isAwake).toBe(true);
  worker.env.time += 1;
  worker.turn();
  expect(worker.isAwake).toBe(false);
});

test('sleeps between tasks that come far apart', () => {
  const worker = thread();
  for (let count = 0; count < 5; count++) {
    worker.task(20);
    expect(worker.isAwake).toBe(false);
  }
});

test('has one turn waiting, however many tasks come meanwhile', () => {
  const worker = thread();
  for (let count = 0; count < 5; count++) worker.task(1);
  worker.turn();
  expect(worker.isAwake).toBe(true);
  worker.env.time += 10;
  worker.turn();
  expect(worker.isAwake).toBe(false);
});

test('is left alone for longer each time it was in vain, up to 64 tasks', () => {
  const worker = thread();
  const sleeps: number[] = [];
  let slept = 0;
  for (let count = 0; count < 300; count++) {
    worker.task(15);
    if (!worker.isAwake) slept++;
    else {
      sleeps.push(slept);
      slept = 0;
      while (worker.isAwake) {
        worker.env.time += 10;
        worker.turn();
        worker.env.time -= 10;
      }
    }
  }
  expect(sleeps).toEqual([1, 1, 3, 7, 15, 31, 63, 64, 64]);
});
