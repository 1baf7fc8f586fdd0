// The CPU time and the memory of `rearguard run` on a CSV file, against the same rows as NDJSON, and against Miller in
// a pipe. The method is in RESULTS.md. The loads `start` and `ndjson` have no peer, so compare them with `--before`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export async function command(args) {
  // The first measurement of a load writes its files here, and the others reuse them.
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-bench-'));
  process.env.BENCH_FOLDER = folder;
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  process.once('SIGINT', () => process.exit(130));
  await compare(new URL('./child.mjs', import.meta.url), LOADS, args, { peer: ['ndjson', 'miller', 'before'] });
}
