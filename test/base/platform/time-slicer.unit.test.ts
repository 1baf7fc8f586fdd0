import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SharedSlice, TimeSlicer } from '../../../src/base/platform/time-slicer.js';

const turns: (() => void)[] = [];
const nextTurn = (work: () => void) => turns.push(work);

/** Each message holds results, and each result takes its subscriber this many milliseconds. */
const messages = fc.array(fc.array(fc.nat(20)));

it('delivers every result in order, and starts none after two slices without a turn of the event loop', () =>
  fc.assert(
    fc.asyncProperty(messages, async (sent) => {
      let [now, turnedAt, latestStart] = [0, 0, 0];
      const slicer = new TimeSlicer(new SharedSlice(() => now, 8, nextTurn));
      const delivered: number[] = [];
      const deliver = (ms: number): void => {
        latestStart = Math.max(latestStart, now - turnedAt);
        now += ms;
        delivered.push(ms);
      };
      for (const results of sent) {
        slicer.receive(
          () => {
            for (const ms of results) slicer.schedule(() => deliver(ms));
          },
          (handle) => handle(),
        );
      }
      await new Promise(setImmediate);
      while (turns.length > 0) {
        turnedAt = now;
        turns.shift()?.();
        await new Promise(setImmediate);
      }
      expect(delivered).toEqual(sent.flat());
      expect(latestStart).toBeLessThan(16);
    }),
  ));

it('does not keep the message of one pool waiting for all the results of another', async () => {
  let now = 0;
  const slice = new SharedSlice(() => now, 4, nextTurn);
  const [job, requests] = [new TimeSlicer(slice), new TimeSlicer(slice)];
  for (let row = 0; row < 100; row++) job.schedule(() => now++);
  await new Promise(setImmediate);
  const handledAt: number[] = [];
  requests.receive(
    () => handledAt.push(now),
    (handle) => handle(),
  );
  while (turns.length > 0) {
    turns.shift()?.();
    await new Promise(setImmediate);
  }
  expect(handledAt).toEqual([4]);
});
