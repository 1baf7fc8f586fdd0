import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createPool, pullFrom, saveWith, solveWith, type WorkerOf } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { lastValueFrom } from 'rxjs';
import type solver from './picky.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./picky.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });
const path = join(mkdtempSync(join(tmpdir(), 'picky-')), 'picky.journal');

const texts = ['one', 'far too long for it', 'two'];
const kept = { journal: fileJournal(path, { id: (text: string) => text, replay: 'none' }) };
const counts$ = pullFrom(texts).pipe(solveWith(pool, { ...kept, deadLetters: () => undefined }));
await lastValueFrom(counts$.pipe(saveWith((count) => count)));
await pool.close();

const journal = readJournal(path);
const { done, failed } = await journal.summary();
console.log({ done, failed });
for await (const { status, id, history } of journal) {
  if (status === 'failed') console.log(id, '→', history.at(-1)?.error.message);
}
