// Each load prepares the page, and returns the function that is measured.
import { feature } from 'topojson-client';
import { probeBlocks } from '../../jobs/longest-block.mjs';
import { rollCall } from '../../support/roll-call.mjs';

const PHOTO = { width: 4000, height: 3000 };

/** Loads another bundle at run time. */
const importBundle = (name) => import(`/${name}.js`);

/** The pool that the load has started. */
let pool;

export const callRoll = () => rollCall(2, pool.runAll);

export async function start() {
  // An application that uses RxJS has loaded it already.
  await importBundle('rxjs');
  return async () => {
    const startedAt = performance.now();
    const { startPool } = await importBundle('pool');
    const importedAt = performance.now();
    const measured = {};
    pool = startPool();
    await pool.runAll([1], (sum) => {
      const now = performance.now();
      Object.assign(measured, { ms: now - startedAt, afterImportMs: now - importedAt, results: 1, sum });
    });
    return measured;
  };
}

export async function photos({ scale }) {
  const runAll = await startWarmPool();
  const images = Array.from({ length: Math.ceil(6 * scale) }, (_, index) => createPhoto(index));
  return async () => {
    const stopProbe = probeBlocks(5);
    const measured = await measureJob(
      runAll,
      images,
      ({ data }) => data.at(-2),
      ({ data }) => [data.buffer],
    );
    return { ...measured, blockMs: stopProbe() };
  };
}

/** This load does not probe for blocks, because the timer would add more CPU time to the slower pool. */
export async function tiny({ scale }) {
  const runAll = await startWarmPool();
  const numbers = Array.from({ length: Math.ceil(3000 * scale) }, (_, index) => index);
  return () => measureJob(runAll, numbers, (number) => number);
}

export const many = ({ scale }) => tiny({ scale: 10 * scale });

export async function table({ scale }) {
  return prepareData([{ rows: await fetchData(), query: 'The' }], 60 * scale, oneAtATime);
}

export async function series({ scale }) {
  return prepareData([(await fetchData()).map(({ time }) => time)], 40 * scale, oneAtATime);
}

export async function features({ scale }) {
  const counties = feature(await fetchData(), 'counties').features.filter(({ geometry }) => geometry);
  return prepareData(counties, 12_000 * scale, ({ runAll }) => runAll);
}

const fetchData = async () => (await fetch('/data.json')).json();

const oneAtATime =
  ({ run }) =>
  async (tasks, onResult) => {
    for (const task of tasks) onResult(await run(task));
  };

/** Repeats the values to make `count` tasks, and warms up with a tenth of them. */
async function prepareData(values, count, runnerOf) {
  const { startPool } = await importBundle('pool');
  pool = startPool();
  const runAll = runnerOf(pool);
  const tasks = Array.from({ length: Math.ceil(count) }, (_, at) => values[at % values.length]);
  await runAll(tasks.slice(0, Math.ceil(count / 10)), () => {});
  return () => measureJob(runAll, tasks, (result) => result.length);
}

async function startWarmPool() {
  const { startPool } = await importBundle('pool');
  pool = startPool();
  await pool.runAll([1, 2], () => {});
  return pool.runAll;
}

function createPhoto(index) {
  const image = new ImageData(PHOTO.width, PHOTO.height);
  new Uint32Array(image.data.buffer).fill(0xff_20_80_40 + index * 16);
  return image;
}

async function measureJob(runAll, tasks, checksumOf, transferListOf) {
  const check = { results: 0, sum: 0 };
  const onResult = (result) => {
    check.results++;
    check.sum += checksumOf(result);
  };
  const startedAt = performance.now();
  await runAll(tasks, onResult, transferListOf);
  return { ms: performance.now() - startedAt, ...check };
}
