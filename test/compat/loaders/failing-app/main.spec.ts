import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { createPool } from 'rearguard';

test('the worker fails', async () => {
  const pool = createPool(pathToFileURL('price.worker.ts'), { size: 1 });
  await pool.run({ id: 1, items: 2 }).catch((error) => writeFileSync('stack.txt', error.cause.stack));
  await pool.close();
}, 500_000);
