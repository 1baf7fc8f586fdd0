// The source of a load has `count` values. `input()` returns the function that makes a value from its index.
// - `valuesPerTask`: the values are sent in batches of this length. Otherwise, each is a task.
// - `rowsPerValue`: how many rows or buffers a value turns into, if it is not one.
// - `rowsPerWrite`: the rows of the results are regrouped and written. Otherwise, a loop takes each result whole.
// - `writeMs`: how long the writer waits after each write, or the loop after every `resultsPerWrite` results.
import { readFileSync } from 'node:fs';

const BIRD_STRIKES = new URL('../node_modules/vega-datasets/data/birdstrikes.csv', import.meta.url);
const TABLE_ROWS = 2_000;

function csvLines() {
  const lines = readFileSync(BIRD_STRIKES, 'utf8').trim().split(/\r?\n/).slice(1);
  return (at) => lines[at % lines.length];
}

const always = (value) => () => () => value;

const contestants = ['rearguard', 'piscina'].map((pool) => ({ name: pool, label: pool, pool }));

export const LOADS = [
  {
    name: 'lines',
    title: 'Parse CSV in batches of 1,000 lines',
    count: 1_500_000,
    input: csvLines,
    valuesPerTask: 1_000,
    rowsPerWrite: 5_000,
    writeMs: 40,
  },
  {
    name: '100kb',
    title: 'Return buffers of 100 kB',
    count: 3_000,
    input: always(100_000),
    resultsPerWrite: 10,
    writeMs: 10,
  },
  {
    name: '1mb',
    title: 'Return buffers of 1 MB',
    count: 300,
    input: always(1_000_000),
    resultsPerWrite: 1,
    writeMs: 10,
  },
  {
    name: 'tables',
    title: 'Return tables of 2,000 rows',
    count: 400,
    input: always(TABLE_ROWS),
    rowsPerValue: TABLE_ROWS,
    rowsPerWrite: 500,
    writeMs: 1,
  },
].map((load) => ({ ...load, contestants }));
