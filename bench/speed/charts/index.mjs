// Draws charts of the measurements into docs/charts/*.svg: npm run bench -- charts [-- FILE]. FILE is a file that --save wrote.
// It also writes the figures of docs/charts/jobs.json into the pages.
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { PAGES_WITH_JOBS, withJobs } from '../../jobs/pages.mjs';
import { efficiency, loads as efficiencyLoads } from './efficiency.mjs';
import { latency, load as latencyLoad } from './latency.mjs';
import { render } from './render.mjs';
import { tiny, load as tinyLoad } from './tiny.mjs';

const ROOT = new URL('../../../', import.meta.url);
const FOLDER = new URL('docs/charts/', ROOT);

const CHARTS = [
  { file: 'tiny.svg', loads: [tinyLoad], draw: ([one]) => tiny(one) },
  { file: 'efficiency.svg', loads: Object.keys(efficiencyLoads), draw: efficiency },
  { file: 'latency.svg', loads: [latencyLoad], draw: ([one]) => latency(one) },
];

function writeJobs() {
  const saved = JSON.parse(readFileSync(new URL('jobs.json', FOLDER), 'utf8'));
  for (const page of PAGES_WITH_JOBS) {
    const url = new URL(page, ROOT);
    writeFileSync(url, withJobs(page, readFileSync(url, 'utf8'), saved));
    console.log(page);
  }
}

export async function charts([file = fileURLToPath(new URL('bench.json', FOLDER))]) {
  writeJobs();
  const measured = JSON.parse(readFileSync(file, 'utf8')).loads;
  for (const { file: name, loads, draw } of CHARTS) {
    const found = loads.flatMap((load) => measured.filter((each) => each.name === load));
    if (found.length < loads.length) {
      console.log(`${name}: left as it is; ${file} lacks some of ${loads.join(', ')}`);
      continue;
    }
    writeFileSync(new URL(name, FOLDER), `${await render(draw(found))}\n`);
    console.log(`docs/charts/${name}`);
  }
}
