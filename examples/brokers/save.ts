import { writeFile } from 'node:fs/promises';

/** Simulates an idempotent database write: saving a result again overwrites it. */
export async function save({ id, words }: { id: number; words: number }): Promise<void> {
  await writeFile(`words-${Number(id)}.txt`, `${words}`, { flush: true });
}
