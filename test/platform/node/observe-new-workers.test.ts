import { expect, it, onTestFinished } from 'vitest';
import { observeNewWorkers } from '../../../src/platform/browser/observe-new-workers.js';

it('in a page, reports a worker once when a function listens to it, and restores the class', () => {
  class Worker extends EventTarget {}
  Object.assign(globalThis, { Worker });
  onTestFinished(() => void Reflect.deleteProperty(globalThis, 'Worker'));
  const [worker, other] = [new Worker(), new Worker()];
  const observed: unknown[] = [];
  const listenAndThrow = (): never => {
    for (const name of ['first', 'second']) worker.addEventListener('message', () => observed.push(name));
    throw new Error('no');
  };
  expect(() => observeNewWorkers((each) => observed.push(each === worker)).during(listenAndThrow)).toThrow('no');
  other.addEventListener('message', () => undefined);
  worker.dispatchEvent(new Event('message'));
  expect(observed).toEqual([true, 'first', 'second']);
  expect(Object.hasOwn(Worker.prototype, 'addEventListener')).toBe(false);
});
