// Prints the width that each task of an incremental job has found, if it has run.
import { saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom } from 'rxjs';

const libraries = ['fs-extra', 'graceful-fs', 'sharp', 'write-file-atomic', 'none'];
const widths = {};
const pool$ = workerPool({
  worker: new URL('./width.worker.js', import.meta.url),
  scheduler: libraries.map((library) => ({ library, input: `${library}.svg`, output: `out/${library}` })),
  size: 1,
  isolation: process.argv[2],
  journal: fileJournal('job.journal', { id: ({ library }) => library, incremental: true, replay: 'none' }),
});
await lastValueFrom(pool$.pipe(saveWith((result) => Object.assign(widths, result))), { defaultValue: undefined });
console.log(JSON.stringify(widths));
