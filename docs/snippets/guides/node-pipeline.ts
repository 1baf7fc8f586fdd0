import { createReadStream, createWriteStream } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { createPool, type WorkerOf } from 'rearguard';

const folder = await mkdtemp(join(tmpdir(), 'counts-'));
const [texts, counts] = [join(folder, 'texts.txt'), join(folder, 'counts.txt')];
await writeFile(texts, 'one\ntwo words\nnow three words\n');

const worker: WorkerOf<typeof import('./words.worker.js')> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker, { size: 2 });

await pipeline(
  createInterface({ input: createReadStream(texts) }),
  // Node takes a web stream here, but its types do not say so.
  pool.transform({ ordered: true, processResult: (count) => `${count}\n` }) as unknown as NodeJS.ReadWriteStream,
  createWriteStream(counts),
);

console.log((await readFile(counts, 'utf8')).trimEnd());
await rm(folder, { recursive: true });
await pool.close();
