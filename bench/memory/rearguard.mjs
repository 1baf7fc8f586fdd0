// The pipeline that the documentation recommends, with the default capacity.
import { concatAll, identity, noop } from 'rxjs';
import { importBuilt } from '../support/build.mjs';

const { batch, createPool, mapAsync, pullFrom, solveWith } = await importBuilt('index');

export const open = (worker, size) => createPool(worker, { size, startTimeout: 120_000 });

export const solve = (pool, values, valuesPerTask) =>
  pullFrom(values).pipe(valuesPerTask ? batch({ count: valuesPerTask }) : identity, solveWith(pool));

export const saveRows = (results$, rowsPerWrite, write) =>
  results$.pipe(concatAll(), batch({ count: rowsPerWrite }), mapAsync(write)).forEach(noop);
