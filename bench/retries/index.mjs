// What the options of `mapAsync` cost for calls that succeed at once.
// 100,000 calls of `async (x) => x` pass through it at a concurrency of 4. Compare the total CPU time. The callback
// does not read its signal. Rearguard then creates none, whereas the peers' `AbortSignal.timeout` always does.
import { parseOptions } from '../support/options.mjs';
import { printLoad } from '../support/print.mjs';
import { measureLoad } from '../support/rounds.mjs';

const OURS = { name: 'rearguard', label: 'rearguard', pool: 'rearguard' };
const peers = (label) => ({ name: 'peers', label, pool: 'peers' });

const LOADS = [
  { name: 'plain', title: 'no option', contestants: [OURS] },
  { name: 'retry', title: 'retry', contestants: [OURS, peers('p-retry')] },
  {
    name: 'all',
    title: 'retry, timeout, rate and deadLetters',
    contestants: [OURS, peers('p-retry, p-throttle, AbortSignal.timeout')],
  },
];

export async function retries(args) {
  const { loads, ...options } = parseOptions(args, LOADS);
  for (const load of loads) {
    // Another build may lack the options, so it runs only without them.
    const isPlain = load.name === 'plain';
    const contestants = load.contestants.filter(({ name }) => isPlain || name !== 'before');
    const rows = await measureLoad(new URL('./child.mjs', import.meta.url), { ...load, contestants }, options);
    printLoad({ ...load, rows }, isPlain ? 'before' : 'peers');
    if (rows.some(({ error }) => error)) process.exitCode = 1;
  }
}
