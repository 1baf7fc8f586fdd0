import fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { PageSlicer } from '../../../src/platform/browser/page-slicer.js';

const turns = vi.hoisted((): (() => void)[] => []);
vi.mock('../../../src/platform/next-turn.js', () => ({ nextTurn: (work: () => void) => turns.push(work) }));

/** Each message holds results, and each result takes its subscriber this many milliseconds. */
const messages = fc.array(fc.array(fc.nat(20)));

it('delivers every result in order, and starts none after two slices without a turn of the event loop', () =>
  fc.assert(
    fc.asyncProperty(messages, async (sent) => {
      let [now, turnedAt, latestStart] = [0, 0, 0];
      const slicer = new PageSlicer(() => now);
      const delivered: number[] = [];
      const deliver = (ms: number): void => {
        latestStart = Math.max(latestStart, now - turnedAt);
        now += ms;
        delivered.push(ms);
      };
      for (const results of sent) {
        slicer.receive(() => {
          for (const ms of results) slicer.schedule(() => deliver(ms));
        });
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
