// A web page with rearguard or with the Pool of threads.js. Each measurement runs in a new instance of Chromium.
import { execFileSync } from 'node:child_process';
import { findBrowser, withoutBrowser } from '../../test/support/browsers.mjs';
import { compare } from '../support/compare.mjs';
import { fail } from '../support/options.mjs';

const contestants = ['rearguard', 'threads.js'].map((name) => ({ name, label: name, pool: name }));
const tuned = {
  name: 'threads.js-8',
  label: 'threads.js, concurrency 8',
  pool: 'threads.js',
  env: { BENCH_CONCURRENCY: '8' },
};

const LOADS = [
  { name: 'start', title: 'time to the first result, and gzipped bundle sizes without RxJS', contestants },
  { name: 'photos', title: 'six images of 12 megapixels, transferred both ways', contestants },
  { name: 'tiny', title: '3,000 tiny tasks', contestants: [...contestants, tuned] },
];

export function browser(args) {
  const executable = findBrowser('chromium') ?? fail(withoutBrowser('chromium'));
  const [runtime] = execFileSync(executable, ['--version'], { encoding: 'utf8', stdio: 'pipe' }).match(/^\D+\d+/);
  return compare(new URL('./child.mjs', import.meta.url), LOADS, args, { runtime, peer: 'threads.js' });
}
