// Runs the checks of one file in sequence and prints a line of JSON for each. The process must then exit by itself.
// Usage: node run.mjs FILE [process]
import { ALSO_FOR_PROCESSES } from './also-for-processes.mjs';
import { closeSharedPool, isolation } from './support.mjs';

const LIMIT_MS = 30_000;

const file = process.argv[2];
const { checks } = await import(new URL(`./checks/${file}`, import.meta.url).href);
const leftOut = isolation === 'process' ? (ALSO_FOR_PROCESSES[file] ?? {}) : {};

/** Times out a check that hangs, so that the others still run. */
async function withinLimit(work) {
  let timer;
  const limit = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timed out after ${LIMIT_MS} ms`)), LIMIT_MS);
  });
  try {
    await Promise.race([work, limit]);
  } finally {
    clearTimeout(timer);
  }
}

for (const [name, check] of Object.entries(checks)) {
  if (name in leftOut) continue;
  /** What this runtime can do, for the table in docs/platforms.md. */
  const abilities = {};
  let error;
  try {
    await withinLimit(check((ability, answer) => (abilities[ability] = answer)));
  } catch (thrown) {
    error = thrown?.stack ? `${thrown.message}\n${thrown.stack}` : String(thrown);
  }
  console.log(JSON.stringify({ name, error, abilities }));
}
await closeSharedPool();
