import { createHook } from 'node:async_hooks';
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { MessagePort } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { openChannel } from '#platform';

/** A channel whose other end is in this thread. */
function open(receive: (message: number) => void) {
  const { local, remote } = openChannel(
    (message) => receive(message as number),
    () => undefined,
  );
  return { local, remote: remote as MessagePort };
}

it('lets the event loop turn, though each message has the next one behind it', async () => {
  const turns: number[] = [];
  let turn = 0;
  const { local, remote } = open(() => {
    if (turns.push(turn) < 100) remote.postMessage(0);
  });
  remote.postMessage(0);
  for (; turns.length < 100; turn++) await nextTurn();
  local.close();
  expect(Math.max(...turns.map((each) => turns.filter((other) => other === each).length))).toBeLessThan(6);
});

it('keeps the order of messages, and runs the microtasks between them', async () => {
  const seen: number[] = [];
  const { local, remote } = open((message) => {
    seen.push(message);
    queueMicrotask(() => seen.push(message + 1));
  });
  for (let message = 0; message < 40; message += 2) remote.postMessage(message);
  while (seen.length < 40) await nextTurn();
  local.close();
  expect(seen).toEqual([...Array(40).keys()]);
});

it.each([0, 1, 2, 3])(
  'tells of a message with natives that another such is behind it, after %i others',
  async (count) => {
    const told: boolean[] = [];
    const { local, remote } = openChannel(
      (_message, hasMore = false) => told.push(hasMore),
      () => undefined,
    );
    const messages = [...Array(count).fill(0), [], [], [], 0, []];
    for (const message of messages) (remote as MessagePort).postMessage(message);
    while (told.length < messages.length) await nextTurn();
    local.close();
    expect(told).toEqual([...Array(count).fill(false), true, true, false, false, false]);
  },
);

it('drains the messages that wait for their turn first, and delivers none twice', async () => {
  const seen: number[] = [];
  const drained = new Promise<number[]>((resolve) => {
    const { local, remote } = open((message) => {
      // The fourth message has waited, and two more still do.
      if (seen.push(message) !== 4) return;
      queueMicrotask(() => {
        remote.postMessage(6);
        local.drain();
        local.close();
        resolve([...seen]);
      });
    });
    for (let message = 0; message < 6; message++) remote.postMessage(message);
  });
  expect(await drained).toEqual([0, 1, 2, 3, 4, 5, 6]);
  await nextTurn();
  expect(seen).toHaveLength(7);
});

it('closes every port that it has opened', async () => {
  const ports: MessagePort[] = [];
  const hook = createHook({
    init(_id, type, _trigger, port) {
      if (type === 'MESSAGEPORT') ports.push(port as MessagePort);
    },
  });
  let count = 0;
  hook.enable();
  const { local, remote } = open(() => count++);
  for (let message = 0; message < 8; message++) remote.postMessage(message);
  while (count < 8) await nextTurn();
  hook.disable();
  const closed = ports.map((port) => once(port, 'close'));
  local.close();
  expect(await Promise.all(closed)).toHaveLength(4);
});
