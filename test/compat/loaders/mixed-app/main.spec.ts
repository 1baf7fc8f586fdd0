import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { createPool } from 'rearguard';

test('the worker loads', async () => {
  const pool = createPool(pathToFileURL('price.worker.ts'), { size: 1 });
  writeFileSync('result.txt', await pool.run(2));
  await pool.close();
}, 500_000);
