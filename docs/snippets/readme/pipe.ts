import { appendFile, readdir } from 'node:fs/promises';
import { mapAsync, pullFrom, solveWith } from 'rearguard';
import { map } from 'rxjs';

pullFrom(await readdir('.')) // or a generator, a stream
  .pipe(
    solveWith<typeof import('./hash.worker.ts')>(new URL('./hash.worker.ts', import.meta.url), {
      deadLetters: { next: ({ task, error }) => console.error(`${task}: ${error.message}`) },
    }),
    map(({ file, sha256 }) => `${sha256} ${file}\n`),
    mapAsync((line) => appendFile('hashes.txt', line)),
  )
  .subscribe({ complete: () => console.log('every task has its outcome') });
