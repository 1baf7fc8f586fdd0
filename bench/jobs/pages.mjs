// The tables of the jobs in the pages, from what `npm run bench -- jobs --save docs/charts/jobs.json` wrote.
import { readFileSync, writeFileSync } from 'node:fs';
import { conditionsOf, formatRatio, medianOf } from '../support/print.mjs';
import { versusBestPeer } from '../support/statistics.mjs';
import { JOBS } from './jobs.mjs';

const BLOCK = /(<!-- jobs: begin[^\n]*-->\n)[\s\S]*?(<!-- jobs: end -->)/;

const lineOf = (cells) => `| ${cells.join(' | ')} |`;
const ruleOf = (...aligns) => `|${aligns.join('|')}|`;

/** Each job with each setting of rearguard. */
const entriesOf = (jobs) =>
  jobs.flatMap((job) => job.rows.filter(({ name }) => name.startsWith('rearguard')).map((row) => ({ job, row })));
const shortNameOf = ({ job }) => JOBS.find(({ name }) => name === job.name).short;

function ratioOf({ job, row }, figure) {
  const compared = versusBestPeer(job.rows, row, figure);
  if (!compared) return '';
  // The pages show speed, the inverse of time.
  return formatRatio(figure === 'ms' ? 1 / compared.ratio : compared.ratio);
}

/** The README shows only three metrics. */
function brief({ loads }) {
  const entries = entriesOf(loads);
  const figures = { ms: 'speed', mainMs: 'main-thread time', peakMb: 'memory' };
  return [
    lineOf(['', ...entries.map((entry) => entry.row.label.replace('rearguard', shortNameOf(entry)))]),
    ruleOf('---', ...entries.map(() => '--:')),
    ...Object.entries(figures).map(([figure, label]) =>
      lineOf([label, ...entries.map((entry) => ratioOf(entry, figure).replace(' ', ''))]),
    ),
  ];
}

function comparison(saved) {
  const ratios = { ms: 'speed', cpuMs: 'CPU time', mainMs: 'main-thread CPU time', peakMb: 'peak memory' };
  const rowOf = (entry) => {
    const { job, row } = entry;
    const shortest = versusBestPeer(job.rows, row, 'blockMs')?.best;
    return lineOf([
      row.name === 'rearguard' ? job.title : row.label.replace('rearguard', 'the same'),
      ...Object.keys(ratios).map((figure) => ratioOf(entry, figure)),
      shortest ? `${medianOf(row, 'blockMs')} ms (${medianOf(shortest, 'blockMs')} ms)` : '',
    ]);
  };
  const head = ['job', ...Object.values(ratios), 'longest block (theirs)'];
  return [
    conditionsOf(saved),
    '',
    lineOf(head),
    ruleOf('---', ...head.slice(1).fill('--:')),
    ...entriesOf(saved.loads).map(rowOf),
  ];
}

const TABLES = { 'README.md': brief, 'docs/start/comparison.md': comparison };

/** From the root of the repository. */
export const PAGES_WITH_JOBS = Object.keys(TABLES);

/** Returns the text of the page `file` with the saved figures between its markers. */
export function withJobs(file, text, saved) {
  if (!BLOCK.test(text)) throw new Error(`${file} lacks <!-- jobs: begin --> and <!-- jobs: end -->`);
  return text.replace(BLOCK, (_, begin, end) => `${begin}\n${TABLES[file](saved).join('\n')}\n\n${end}`);
}

/** Writes the saved measurements into the pages. */
export function tables() {
  const root = new URL('../../', import.meta.url);
  const read = (file) => readFileSync(new URL(file, root), 'utf8');
  const saved = JSON.parse(read('docs/charts/jobs.json'));
  for (const file of PAGES_WITH_JOBS) writeFileSync(new URL(file, root), withJobs(file, read(file), saved));
}
