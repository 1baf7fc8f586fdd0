import type { DeadLetter } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';
import flaky from '../../../docs/assets/snippets/guides/flaky.worker.js';
import { readPages } from '../../../docs/assets/snippets/guides/pipeline.js';

type Helpers = Parameters<Parameters<TestScheduler['run']>[0]>[0];

/** One character of a diagram is one millisecond. Solvers and messages take no virtual time. */
const inVirtualTime = (test: (helpers: Helpers) => void) => () =>
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(test);

const read = (name: string): string => `text of ${name}`;
const failOnDeadLetter = (letter: DeadLetter<string>): never => expect.unreachable(letter.error.message);

it(
  'reads all names that are not empty, then completes',
  inVirtualTime(({ cold, expectObservable }) => {
    const names = cold<string>('-a-b-c|', { a: 'one', b: ' ', c: ' two ' });
    const texts = '             -x---y|';
    expectObservable(readPages(names, failOnDeadLetter, inlineWorker(read))).toBe(texts, {
      x: 'text of one',
      y: 'text of two',
    });
  }),
);

it(
  'retries a busy page after 200 ms, then after 400 ms',
  inVirtualTime(({ cold, expectObservable }) => {
    // The real solver from the worker file.
    const pages$ = readPages(cold<string>('(b|)', { b: 'busy' }), failOnDeadLetter, flaky);
    expectObservable(pages$).toBe('600ms (x|)', { x: 'busy, at attempt 3' });
  }),
);

it(
  'reports a page that has timed out three times, and reads the other pages',
  inVirtualTime(({ cold, expectObservable, flush }) => {
    const letters: DeadLetter<string>[] = [];
    const hangs = inlineWorker((name: string) => (name === 'slow' ? new Promise<string>(() => {}) : read(name)));
    const names = cold<string>('(ab|)', { a: 'slow', b: 'quick' });
    // Three attempts of 1,000 ms, pauses of 200 and 400 ms, then 1,000 ms of `gracePeriod` for the worker to return.
    const pages$ = readPages(names, (letter) => letters.push(letter), hangs);
    expectObservable(pages$).toBe('x 4599ms |', { x: 'text of quick' });
    flush();
    expect(letters.map(({ task, error, attempts }) => [task, error.name, attempts])).toEqual([
      ['slow', 'TaskTimeoutError', 3],
    ]);
  }),
);

it(
  'reads a page again if its worker crashes',
  inVirtualTime(({ cold, expectObservable }) => {
    const crashes = inlineWorker(read, {}, { faults: [{ worker: 1, direction: 'to-worker', frame: 1, do: 'crash' }] });
    const pages$ = readPages(cold<string>('-a-|', { a: 'one' }), failOnDeadLetter, crashes);
    expectObservable(pages$).toBe('                     -x-|', { x: 'text of one' });
  }),
);

it(
  'reads a page again if its response is lost',
  inVirtualTime(({ cold, expectObservable }) => {
    // The frames of a worker: 1 ready, 2 outcomes.
    const loses = inlineWorker(read, {}, { faults: [{ worker: 1, direction: 'from-worker', frame: 2, do: 'lose' }] });
    const pages$ = readPages(cold<string>('a 2s |', { a: 'one' }), failOnDeadLetter, loses);
    expectObservable(pages$).toBe('        1s x 1s |', { x: 'text of one' });
  }),
);
