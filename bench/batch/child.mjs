// Runs one load and prints the measurements: `child.mjs <load> <contestant> <scale>`.
import { bufferCount, groupBy, mergeMap, pipe } from 'rxjs';
import { batch, mapAsync, pullFrom } from '../../dist/node/index.js';
import { report, settle, startClocks } from '../support/measurement.mjs';

const [, contestant, scale] = process.argv.slice(2);

const count = 100;
const key = (value) => value % 1_000;
const OPERATORS = {
  batch: batch({ count }),
  bufferCount: bufferCount(count),
  key: batch({ count, key }),
  groupBy: pipe(
    groupBy(key),
    mergeMap((group$) => group$.pipe(batch({ count }))),
  ),
};
const save = async (rows) => rows;

const values = Array.from({ length: 1_000_000 * Number(scale) }, (_, at) => at);
const received = { results: 0, sum: 0 };

await settle();
const readClocks = startClocks();
await pullFrom(values)
  .pipe(OPERATORS[contestant], mapAsync(save))
  .forEach((rows) => {
    received.results++;
    for (const value of rows) received.sum += value;
  });
report({ ...readClocks(), ...received });
