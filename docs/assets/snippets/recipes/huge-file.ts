import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type solver from './errors.worker.js';
import { pieces } from './pieces.js';

/** Creates a sample log. A real one would not fit into memory. */
const folder = await mkdtemp(join(tmpdir(), 'huge-'));
const path = join(folder, 'server.log');
const line = (n: number): string => `${n} ${n % 100 === 0 ? 'ERROR' : 'INFO'} a line\n`;
await writeFile(path, Array.from({ length: 200_000 }, (_, n) => line(n)).join(''));

const worker: WorkerOf<typeof solver> = new URL('./errors.worker.js', import.meta.url);
const errors$ = workerPool({
  scheduler: () => pieces(path, 256 * 1024),
  worker,
});

console.log(
  `${await lastValueFrom(errors$.pipe(reduce((sum, errors) => sum + errors, 0)))} lines contain an error`,
);
await rm(folder, { recursive: true });
