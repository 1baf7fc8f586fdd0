import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import type solver from './rebuild.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./rebuild.worker.ts', import.meta.url);
const names = new Set((await readdir('input')).filter((name) => name.endsWith('.json')));
const paths = [...names].map((name) => join('input', name));
await mkdir('output', { recursive: true });

const journal = fileJournal('output/rebuild.journal', {
  id: (path: string) => path,
  incremental: true,
  replay: 'results',
  force: process.argv.includes('--force'),
  allowShrink: process.argv.includes('--allow-shrink'),
});
const built$ = workerPool({
  scheduler: paths,
  worker,
  journal,
  // A file that fails keeps its old output, and the others are built.
  deadLetters({ task, error }) {
    console.error(`${task}: ${error.message}`);
    process.exitCode = 1;
  },
});

let written = 0;
for await (const { name, bytes } of built$) {
  const path = join('output', `${name}.gz`);
  const old = await readFile(path).catch(() => undefined);
  if (old?.equals(bytes)) continue;
  // With a rename, a crash or a full disk cannot leave half an output. With the old mode, a private one stays private.
  const mode = old && (await stat(path)).mode;
  await writeFile(`${path}.partial`, bytes, { flush: true, mode });
  await rename(`${path}.partial`, path);
  written++;
}
console.log(`Files written: ${written}`);

// Only a job that has reached its end gets here.
for (const name of await readdir('output')) {
  const isOrphan = name.endsWith('.json.gz') && !names.has(name.slice(0, -3));
  if (isOrphan || name.endsWith('.json.gz.partial')) await rm(join('output', name));
}
