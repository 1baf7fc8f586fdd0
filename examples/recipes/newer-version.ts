import { createPool, type WorkerOf } from 'rearguard';
import type solver from './build.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./build.worker.js', import.meta.url);
const pool = createPool(worker, { size: 2 });
const builds = new Map<string, AbortController>();

async function rebuild(file: string, source: string) {
  builds.get(file)?.abort();
  const controller = new AbortController();
  builds.set(file, controller);
  try {
    const output = await pool.run(source, { signal: controller.signal });
    // Write synchronously: an asynchronous write could finish after that of a newer version.
    console.log(`${file}: wrote ${output}`); // Call writeFileSync here.
  } catch (error) {
    console.log(`${file}: ${controller.signal.aborted ? `cancelled ${source}` : error}`);
  } finally {
    if (builds.get(file) === controller) builds.delete(file);
  }
}

// For the demonstration, one file changes three times.
const first = rebuild('page.md', 'slow version 1');
const second = rebuild('page.md', 'slow version 2');
await first;
await Promise.all([second, rebuild('page.md', 'version 3')]);
await pool.close();
