import { writeFile } from 'node:fs/promises';

/** Stands for your database. A result that is saved twice replaces itself. */
export async function save({ id, words }: { id: number; words: number }): Promise<void> {
  await writeFile(`words-${Number(id)}.txt`, `${words}`, { flush: true });
}
