const contestants = [{ name: 'rearguard', label: 'rearguard', pool: 'rearguard' }];

// A Lehmer generator with a fixed seed, so that each process has its slow tasks in the same places.
const MODULUS = 2 ** 31 - 1;
let seed = 1;
function random() {
  seed = (seed * 48_271) % MODULUS;
  return seed / MODULUS;
}

const rarelySlow = (ms) => () => ({ ms: random() < 0.002 ? 1_000 : ms });

const resultLength = 4_000;

/** `task` makes the task at an index. A writer pauses after every `resultsPerWrite` results. */
export const LOADS = [
  {
    name: 'uneven-8',
    title: 'tasks of 2 ms, of which one in 500 takes 1 s; 8 workers',
    size: 8,
    count: 8_000,
    task: rarelySlow(2),
  },
  {
    name: 'uneven-32',
    title: 'tasks of 10 ms, of which one in 500 takes 1 s; 32 workers',
    size: 32,
    count: 8_000,
    task: rarelySlow(10),
  },
  { name: 'even', title: 'tasks of 2 ms; 8 workers', size: 8, count: 6_000, task: () => ({ ms: 2 }) },
  {
    name: 'writer',
    title: 'results of 4 kB for a slow writer; 8 workers',
    size: 8,
    count: 12_000,
    task: () => ({ ms: 0, resultLength }),
    resultsPerWrite: 20,
  },
  {
    name: 'writer-uneven',
    title: 'results of 4 kB for a slower writer, and one task of 700 ms; 8 workers',
    size: 8,
    count: 12_000,
    task: (at) => ({ ms: at === 3_000 ? 700 : 0, resultLength }),
    resultsPerWrite: 5,
  },
].map((load) => ({ ...load, contestants }));
