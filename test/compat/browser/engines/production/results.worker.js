import { exposeSolver } from 'rearguard/worker';

const results = {
  duplex: { write() {}, pipe() {}, async *[Symbol.asyncIterator]() {} },
  broken: { [Symbol.asyncIterator]: () => ({}) },
};

exposeSolver((name) => results[name]);
