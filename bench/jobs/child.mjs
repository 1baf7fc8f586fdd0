// Runs one job with one contestant, once, and prints what it took: `child.mjs <job> <contestant> <scale> <turns per µs>`.
import { probeBlocks } from '../speed/longest-block.mjs';
import { JOBS } from './jobs.mjs';
import { helpersMs, processMs, threadMs } from './processor-time.mjs';
import { WEIGHTS } from './weights.mjs';

const SIZE = 2;
const MORE_WORKERS = 8;
/** A faster timer would add too much to the processor time of the main thread. */
const PROBE_MS = 5;

const [jobName, contestantName, ...numbers] = process.argv.slice(2);
const [scale, turnsPerUs] = numbers.map(Number);
const job = JOBS.find(({ name }) => name === jobName);
const { file, setting } = job.contestants.find(({ name }) => name === contestantName);
const importPool = () => import(`./pools/${file}.mjs`);
const input = job.input?.(turnsPerUs);

/** A smaller job has tasks from all over the input. */
function* tasks() {
  for (let at = 0; at < input.count * scale; at++) yield input.taskAt(Math.floor(at / scale));
}

let results = 0;
let sum = 0;
function tally(count, weight) {
  results += count;
  sum += weight;
}
const weigh = WEIGHTS[jobName];
const take = (result) => tally(1, weigh(result));

/** Starts the clocks. The function that it returns reads them. */
function startClocks() {
  const clocks = { ms: () => performance.now(), mainMs: threadMs, cpuMs: processMs };
  const before = Object.entries(clocks).map(([name, read]) => [name, read()]);
  return () => Object.fromEntries(before.map(([name, value]) => [name, clocks[name]() - value]));
}

const MEASURES = {
  /** From the import of the pool until its threads have ended. Blocks count after the import, which a server does before it serves. */
  async wholeJob() {
    const helpersBefore = helpersMs();
    const readClocks = startClocks();
    const { open, mission } = await importPool();
    const longestBlock = probeBlocks(PROBE_MS);
    if (mission) await mission(SIZE, tasks(), take, tally);
    else {
      const pool = open(SIZE, setting);
      await pool.stream(tasks(), take);
      await pool.close();
    }
    return { ...readClocks(), blockMs: longestBlock(), helpersMs: helpersMs() - helpersBefore };
  },

  /** Streams the tasks twice through one pool. Only the second time counts. The pool ends with the process, because `destroy` of poolifier does not always settle. */
  async secondStream() {
    const pool = (await importPool()).open(SIZE, setting);
    await pool.stream(tasks(), take);
    const readClocks = startClocks();
    const longestBlock = probeBlocks(PROBE_MS);
    await pool.stream(tasks(), take);
    return { ...readClocks(), blockMs: longestBlock() };
  },

  /** The difference between a large pool and a pool of one, from the opening until each worker has solved a task. */
  async oneMoreWorker() {
    const { open } = await importPool();
    const start = async (workers) => {
      const task = { arrived: new Int32Array(new SharedArrayBuffer(4)), workers };
      const readClocks = startClocks();
      const pool = open(workers, setting);
      await pool.stream(Array(workers).fill(task), () => results++);
      const measured = readClocks();
      await pool.close();
      return measured;
    };
    // The first pool of a process also pays for code that runs for the first time.
    await start(1);
    const one = await start(1);
    const many = await start(1 + MORE_WORKERS);
    return Object.fromEntries(Object.keys(one).map((name) => [name, (many[name] - one[name]) / MORE_WORKERS]));
  },
};

const measured = await MEASURES[job.measure ?? 'wholeJob']();
const peakMb = input && process.resourceUsage().maxRSS / 1024;
process.stdout.write(JSON.stringify({ ...measured, peakMb, results, sum }), () => process.exit());
