const CSV = { name: 'rearguard', label: 'rearguard, CSV', pool: 'csv' };
const NDJSON = { name: 'ndjson', label: 'rearguard, NDJSON', pool: 'rearguard' };
const MILLER = { name: 'miller', label: 'Miller | rearguard', pool: 'miller' };

const AIRPORTS = { file: 'vega-datasets/data/airports.csv', about: '7 columns, a few fields in quotes' };
const ZIP_CODES = { file: 'vega-datasets/data/zipcodes.csv', about: '6 short columns' };
const BIRD_STRIKES = { file: 'vega-datasets/data/birdstrikes.csv', about: '14 columns' };
const COUNTRIES = { file: 'world-countries/dist/countries.csv', about: 'a wide table of quoted text in many scripts' };

const formats = { contestants: [CSV, NDJSON, MILLER], skipsBefore: true };
const ndjsonAlone = { contestants: [{ ...NDJSON, name: 'rearguard' }] };

/** A load without `rows` reads its file as it is. The others repeat or cut the file's rows to that number. */
export const LOADS = [
  { name: 'airports', ...AIRPORTS, ...formats },
  { name: 'countries', ...COUNTRIES, ...formats },
  { name: 'zipcodes-large', ...ZIP_CODES, rows: 100_000, ...formats },
  { name: 'birdstrikes-large', ...BIRD_STRIKES, rows: 30_000, ...formats },
  { name: 'countries-large', ...COUNTRIES, rows: 5_000, ...formats },
  { name: 'memory', ...ZIP_CODES, rows: 500_000, ...formats, contestants: [CSV] },
  { name: 'start', ...ZIP_CODES, rows: 1, ...ndjsonAlone },
  { name: 'ndjson', ...ZIP_CODES, rows: 100_000, ...ndjsonAlone },
].map((load) => ({
  ...load,
  title: `${load.file} (${load.about})${load.rows ? `; rows: ${load.rows.toLocaleString('en')}` : ''}`,
}));
