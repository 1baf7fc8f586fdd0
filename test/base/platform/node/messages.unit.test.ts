import { createHook } from 'node:async_hooks';
import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { groupMessages } from '#platform';
import { MessageReader, toBytes } from '../../../../src/base/platform/node/framing.js';
import { runs } from '../../../support/property-runs.js';

describe('the messages of a worker', () => {
  /** A channel whose other end is in this thread. */
  function open(receive: (message: number, hasMore?: boolean) => void) {
    const { port1, port2 } = new MessageChannel();
    const ignore = (): void => undefined;
    const events = groupMessages({ message: receive, unreadable: ignore, error: ignore, exit: () => port1.close() });
    port1.on('message', events.message);
    return { exit: () => events.exit(0), remote: port2 };
  }

  it('keeps the order of messages, and runs the microtasks between them', async () => {
    const seen: number[] = [];
    const { exit, remote } = open((message) => {
      seen.push(Number(message));
      queueMicrotask(() => seen.push(Number(message) + 1));
    });
    for (let message = 0; message < 40; message += 2) remote.postMessage(message === 6 ? [message] : message);
    while (seen.length < 40) await nextTurn();
    exit();
    expect(seen).toEqual([...Array(40).keys()]);
  });

  it.each([0, 1, 2, 3])(
    'reports that another message with native objects is pending, after %i other messages',
    async (count) => {
      const hasMoreFlags: boolean[] = [];
      const { exit, remote } = open((_message, hasMore = false) => hasMoreFlags.push(hasMore));
      const messages = [...Array(count).fill(0), [], [], [], 0, []];
      for (const message of messages) remote.postMessage(message);
      while (hasMoreFlags.length < messages.length) await nextTurn();
      exit();
      expect(hasMoreFlags).toEqual([...Array(count).fill(false), true, true, false, false, false]);
    },
  );

  it('delivers the waiting messages before the exit, and none twice', async () => {
    const seen: number[] = [];
    const drained = new Promise<number[]>((resolve) => {
      const { exit, remote } = open((message) => {
        // The fourth message has waited, and two more still do.
        if (seen.push(Number(message)) !== 4) return;
        queueMicrotask(() => {
          exit();
          resolve([...seen]);
        });
      });
      for (let message = 0; message < 6; message++) remote.postMessage(message === 3 ? [message] : message);
    });
    expect(await drained).toEqual([0, 1, 2, 3, 4, 5]);
    await nextTurn();
    expect(seen).toHaveLength(6);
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
    const { exit, remote } = open(() => count++);
    for (let message = 0; message < 8; message++) remote.postMessage([message]);
    while (count < 8) await nextTurn();
    hook.disable();
    const closed = ports.map((port) => once(port, 'close'));
    exit();
    expect(await Promise.all(closed)).toHaveLength(4);
  });
});

describe('framing', () => {
  /** Sends messages as a byte stream in chunks of the given sizes. */
  function arrive(messages: readonly unknown[], sizes: readonly number[] = [1e9]): unknown[] {
    const arrived: unknown[] = [];
    const reader = new MessageReader(
      (message) => arrived.push(message),
      (error) => arrived.push({ unreadable: error }),
    );
    const bytes = Buffer.concat(messages.map((message) => toBytes(message)));
    for (let at = 0, turn = 0; at < bytes.length; turn++) {
      const end = at + (sizes[turn % sizes.length] as number);
      reader.push(bytes.subarray(at, end));
      at = end;
    }
    return arrived;
  }

  const tasks = (...values: unknown[]): unknown => [7, values, 7, 0, 0];

  const anything = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withSparseArray: true,
    withTypedArray: true,
    withNullPrototype: true,
    withObjectString: true,
    withBoxedValues: true,
  });

  it('messages arrive as structured clones, regardless of chunk boundaries', () => {
    fc.assert(
      fc.property(
        fc.array(fc.oneof(fc.uint8Array(), fc.array(anything, { maxLength: 4 })), { minLength: 1, maxLength: 4 }),
        fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 }),
        (frames, sizes) => {
          expect(arrive(frames, sizes)).toStrictEqual(structuredClone(frames));
        },
      ),
      runs(2000),
    );
  });

  it('a message that cannot be read is reported, and those after it arrive', () => {
    const bytes = toBytes(tasks(new Date(0)));
    bytes.fill(0, 8);
    const arrived: unknown[] = [];
    const reader = new MessageReader(
      (message) => arrived.push(message),
      () => arrived.push('unreadable'),
    );
    reader.push(Buffer.concat([bytes, toBytes(tasks(1))]));
    expect(arrived).toEqual(['unreadable', tasks(1)]);
  });
});
