import { exposeSolver } from '../../dist/node/worker.js';

const PAGES_PER_MIB = 16;
const memory = new WebAssembly.Memory({ initial: 0 });

/** Adds so many MiB and uses them. Returns the size of the memory in MiB. */
export default exposeSolver((mebibytes) => {
  memory.grow(mebibytes * PAGES_PER_MIB);
  return new Uint8Array(memory.buffer).fill(1).length / 2 ** 20;
});
