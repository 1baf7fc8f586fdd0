// The loads, which `page/loads.mjs` implements. `data` is a file of vega-datasets.
const contestant = (name) => ({ name, label: name, pool: name });
const contestants = ['rearguard', 'comlink'].map(contestant);

export const LOADS = [
  { name: 'start', title: 'Load the bundle and get the first result', contestants },
  { name: 'photos', title: 'Transfer six `ImageData` of 12 megapixels', contestants },
  { name: 'tiny', title: 'Stream 3,000 tiny tasks', contestants },
  { name: 'many', title: 'Stream 30,000 tiny tasks', contestants },
  { name: 'table', title: 'Search a table of 3,200 rows', data: 'movies.json', contestants },
  { name: 'series', title: 'Smooth an array of 200,000 numbers', data: 'flights-200k.json', contestants },
  { name: 'features', title: 'Simplify a stream of map features', data: 'us-10m.json', contestants },
];
