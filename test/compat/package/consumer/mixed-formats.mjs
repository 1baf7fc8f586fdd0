// Prints the result of a task in a thread and in a process:
//   node mixed-formats.mjs import|require <worker file> [pool options as JSON]
import { createRequire } from 'node:module';

const [how, worker, options = '{}'] = process.argv.slice(2);
const { createPool } = how === 'require' ? createRequire(import.meta.url)('rearguard') : await import('rearguard');
for (const isolation of ['thread', 'process']) {
  const pool = createPool(new URL(worker, import.meta.url), { size: 1, isolation, ...JSON.parse(options) });
  console.log(await pool.run(3));
  await pool.close();
}
