import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { saveWith, type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { count, lastValueFrom } from 'rxjs';
import type solver from './rebuild.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./rebuild.worker.ts', import.meta.url);
const names = new Set((await readdir('input')).filter((name) => name.endsWith('.json')));
const paths = [...names].map((name) => join('input', name));
await mkdir('output', { recursive: true });

const journal = fileJournal('output/rebuild.journal', {
  id: (path: string) => path,
  incremental: true,
  replay: 'none',
});
const saved$ = workerPool({ scheduler: paths, worker, journal }).pipe(
  saveWith(({ name, bytes }) => writeFile(join('output', `${name}.gz`), bytes)),
  count(),
);
console.log(`Files rebuilt: ${await lastValueFrom(saved$)}`);

// Only a job that has succeeded gets here.
for (const name of await readdir('output')) {
  if (name.endsWith('.json.gz') && !names.has(name.slice(0, -3))) await rm(join('output', name));
}
