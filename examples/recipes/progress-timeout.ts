import { createPool } from 'rearguard';

const pool = createPool(new URL('./steps.worker.ts', import.meta.url));

async function runUntilStalled(durations: number[]) {
  const controller = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  // The timer starts with the first report, so the solver must report as soon as it starts. A task
  // that is cancelled like this is never retried.
  const onProgress = () => {
    clearTimeout(timer);
    timer = setTimeout(() => controller.abort(new Error('no progress for 2 s')), 2_000);
  };
  try {
    return await pool.run(durations, { signal: controller.signal, onProgress });
  } finally {
    clearTimeout(timer);
  }
}

console.log(await runUntilStalled(Array(25).fill(100)));
console.log(await runUntilStalled([100, 60_000]).catch(String));
await pool.close();
