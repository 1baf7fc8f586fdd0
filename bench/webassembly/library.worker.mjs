import { createHash, randomUUID } from 'node:crypto';
import { exposeSolvers, transfer } from '../../dist/node/worker.js';
import { isModuleMemory, memoryMiB, trapNextCall } from './instances.mjs';
import { LIBRARIES } from './libraries.mjs';

const id = randomUUID();
let library;

export default exposeSolvers(
  {
    id: () => id,
    memoryMiB,
    async isView(n) {
      const { copiedFrom, buffer } = await library.work(n);
      return isModuleMemory(copiedFrom ?? buffer);
    },
    /** The digest is made before the next call can change the result. */
    async work(n) {
      const result = await library.work(n);
      return { result, digest: createHash('sha1').update(result).digest('hex') };
    },
    async moved(n) {
      const result = await library.work(n);
      return transfer(result, [result.buffer]);
    },
    refuse: () => library.refuse(),
    trap(n) {
      trapNextCall();
      return library.work(n);
    },
  },
  {
    async setup(name) {
      library = await LIBRARIES[name]();
    },
  },
);
