// What a large journal costs: a million tasks with hashed ids are run, and then resumed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { printLoad } from '../support/print.mjs';
import { note } from '../support/progress.mjs';
import { runOnce } from '../support/rounds.mjs';
import { has, summary } from '../support/statistics.mjs';

const CHILD = new URL('./ids.child.mjs', import.meta.url);
const MAX_WRITTEN_MB = 1500;
const MAX_BLOCK_MS = 100;

export async function measureIds(load, { rounds, scale }) {
  const rows = [
    { name: 'first', label: 'first run', results: [] },
    { name: 'resumed', label: 'resumed run', env: { BENCH_RESUMES: '1' }, results: [] },
  ];
  for (let round = 0; round < rounds; round++) {
    const directory = mkdtempSync(join(tmpdir(), 'bench-journal-'));
    try {
      for (const { label, env, results } of rows) {
        note(`${load.name}: round ${round + 1} of ${rounds}: ${label}`);
        const measured = await runOnce(CHILD, load, { pool: join(directory, 'job.journal'), env }, scale);
        if (measured.unexpected !== 0) throw new Error(`the ${label} emitted the wrong number of results`);
        results.push(measured);
      }
    } finally {
      rmSync(directory, { recursive: true });
    }
  }
  note('');
  printLoad({ ...load, rows });
  checkTarget(rows, 'writtenMb', MAX_WRITTEN_MB * scale, 'MB written');
  checkTarget(rows, 'blockMs', MAX_BLOCK_MS, "ms of event loop delay, without the pool's start");
}

function checkTarget(rows, metric, limit, unit) {
  if (!rows.every((row) => has(row, metric))) return;
  const isMet = rows.every((row) => summary(row, metric).median <= limit);
  console.log(`At most ${limit.toLocaleString('en')} ${unit}: ${isMet ? 'met' : 'missed'}`);
  if (!isMet) process.exitCode = 1;
}
