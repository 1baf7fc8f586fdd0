const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { createPool, TaskError, workerPool } = require('rearguard');
const { lastValueFrom, toArray } = require('rxjs');

test('in threads', async () => {
  const pool = createPool(pathToFileURL(join(__dirname, 'square.worker.js')), { size: 2 });
  expect(await Promise.all([1, 2, 3].map((side) => pool.run(side)))).toEqual([1, 4, 9]);
  await expect(pool.run(-1)).rejects.toThrow(TaskError);
  await pool.close();
});

test('without a thread', async () => {
  const worker = require('./square.worker.js');
  const areas$ = workerPool({ scheduler: [1, 2, 3], worker, ordered: true });
  expect(await lastValueFrom(areas$.pipe(toArray()))).toEqual([1, 4, 9]);
});
