import { createReadStream, createWriteStream } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { map } from 'rxjs';
import type solver from './words.worker.ts';

const folder = await mkdtemp(join(tmpdir(), 'counts-'));
const [inputPath, outputPath] = [join(folder, 'texts.txt'), join(folder, 'counts.txt')];
await writeFile(inputPath, 'one\ntwo words\nnow three words\n');

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2 });

// A function, because an interface discards the lines that it reads before the subscription.
const texts = (_: number, signal: AbortSignal) => createInterface({ input: createReadStream(inputPath), signal });
const lines$ = pullFrom(texts).pipe(
  solveWith(pool, { ordered: true }),
  map((count) => `${count}\n`),
);
await pipeline(pullFrom(lines$), createWriteStream(outputPath));

console.log((await readFile(outputPath, 'utf8')).trimEnd());
await rm(folder, { recursive: true });
await pool.close();
