// Runs one job with one pool and prints the measurements: `child.mjs <job> <pool> <scale>`.
// RxJS counts towards the memory of every pool, as it does in an application that would choose Rearguard.
import { bufferCount, from, mergeMap } from 'rxjs';
import { report, settle, startClocks } from '../support/measurement.mjs';
import { rollCall } from '../support/roll-call.mjs';
import { JOBS } from './jobs.mjs';
import { probeBlocks } from './longest-block.mjs';
import { WEIGHTS } from './weights.mjs';

const SIZE = 2;
/** A faster timer would add too much to the CPU time of the main thread. */
const PROBE_MS = 5;

const [jobName, poolName, scaleArg] = process.argv.slice(2);
const scale = Number(scaleArg);
const job = JOBS.find(({ name }) => name === jobName);
const input = job.input();

/** A scaled-down job samples the whole input. */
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
const takeOne = (result) => tally(1, weigh(result));
// The peers return an array of the results that Rearguard's solver yields.
const take = jobName === 'generator' && poolName !== 'rearguard' ? (array) => array.forEach(takeOne) : takeOne;

const { open } = await import(`./pools/${poolName}.mjs`);
const pool = await open(SIZE);
// Without a pool, every run waits for all threads.
if (!['no-pool', 'loop'].includes(poolName)) await rollCall(SIZE, pool.run);
const ignore = () => {};
await pool.run(Array(SIZE).fill(input.taskAt(0)), ignore, ignore);
await settle();

const runStream = (source) => pool.run(source, take, tally);
const runStreams = ({ length, concurrency }) =>
  from(tasks()).pipe(bufferCount(length), mergeMap(runStream, concurrency)).forEach(ignore);

const readClocks = startClocks();
const longestBlock = probeBlocks(PROBE_MS);
await (job.streams ? runStreams(job.streams) : runStream(tasks()));
const measured = { ...readClocks(), blockMs: longestBlock(), results, sum };
await pool.close();
report(measured);
