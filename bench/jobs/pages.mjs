// The tables of the jobs in the pages, from what `npm run bench -- jobs --save docs/charts/jobs.json` wrote.
import { times } from '../speed/print.mjs';
import { REAL_JOBS } from './jobs.mjs';
import { conditionsOf, medianOf } from './print.mjs';
import { isOther, isOurs, judge, versusBest } from './targets.mjs';

const BLOCK = /(<!-- jobs: begin[^\n]*-->\n)[\s\S]*?(<!-- jobs: end -->)/;

const lineOf = (cells) => `| ${cells.join(' | ')} |`;
const ruleOf = (...aligns) => `|${aligns.join('|')}|`;

/** Each job with each setting of rearguard. */
const entriesOf = (jobs) => jobs.flatMap((job) => job.rows.filter(isOurs).map((row) => ({ job, row })));
const realOf = ({ job }) => REAL_JOBS.find(({ name }) => name === job.name);

function ratioOf({ job, row }, figure) {
  const compared = versusBest(job, row, figure);
  return compared ? times(compared.ratio) : '';
}

/** The README has room only for the real jobs, and for three figures. */
function brief({ jobs }) {
  const entries = entriesOf(jobs).filter(realOf);
  const figures = { ms: 'speed', mainMs: 'main-thread time', peakMb: 'memory' };
  return [
    lineOf(['', ...entries.map((entry) => entry.row.label.replace('rearguard', realOf(entry).short))]),
    ruleOf('---', ...entries.map(() => '--:')),
    ...Object.entries(figures).map(([figure, label]) =>
      lineOf([label, ...entries.map((entry) => ratioOf(entry, figure).replace(' ', ''))]),
    ),
  ];
}

function comparison(saved) {
  const ratios = { ms: 'speed', cpuMs: 'processor time', mainMs: 'of the main thread', peakMb: 'peak memory' };
  const rowOf = (entry) => {
    const { job, row } = entry;
    const others = new Set(job.rows.filter(isOther).map(({ label }) => label.split(',')[0]));
    const shortest = versusBest(job, row, 'blockMs')?.best;
    return lineOf([
      row.name === 'rearguard' ? job.title : row.label.replace('rearguard', 'the same'),
      [...others].join(', '),
      ...Object.keys(ratios).map((figure) => ratioOf(entry, figure)),
      shortest ? `${medianOf(row, 'blockMs')} ms (${medianOf(shortest, 'blockMs')} ms)` : '',
    ]);
  };
  const head = ['job', 'against', ...Object.values(ratios), 'longest block (theirs)'];
  const group = (title, entries) => [lineOf([`**${title}**`, ...head.slice(1).fill('')]), ...entries.map(rowOf)];
  const entries = entriesOf(saved.jobs);
  return [
    conditionsOf(saved),
    '',
    lineOf(head),
    ruleOf('---', '---', ...head.slice(2).fill('--:')),
    ...group('On real files', entries.filter(realOf)),
    ...group(
      'A pool that was just opened',
      entries.filter((entry) => !realOf(entry)),
    ),
  ];
}

const targets = (saved) => [
  conditionsOf(saved),
  '',
  lineOf(['job', 'target', 'measured', 'met']),
  ruleOf('---', '---', '--:', '---'),
  ...judge(saved.jobs).map(({ load, required, text, holds }) =>
    lineOf([load, required, text, { true: 'yes', false: '**no**' }[holds] ?? 'no target']),
  ),
];

const TABLES = { 'README.md': brief, 'docs/start/comparison.md': comparison, 'docs/internals/performance.md': targets };

/** From the root of the repository. */
export const PAGES_WITH_JOBS = Object.keys(TABLES);

/** Returns the text of the page `file` with the saved figures between its markers. */
export function withJobs(file, text, saved) {
  if (!BLOCK.test(text)) throw new Error(`${file} lacks <!-- jobs: begin --> and <!-- jobs: end -->`);
  return text.replace(BLOCK, (_, begin, end) => `${begin}\n${TABLES[file](saved).join('\n')}\n\n${end}`);
}
