import { readdir } from 'node:fs/promises';
import pLimit from 'p-limit';
import { Piscina } from 'piscina';

const pool = new Piscina({ filename: new URL('./gzip.worker.js', import.meta.url).href });
const limit = pLimit(8);

const files = (await readdir('docs/guides')).map((name) => `docs/guides/${name}`);
const sizes = await Promise.all(files.map((file) => limit(() => pool.run(file))));
console.log(sizes.reduce((sum, size) => sum + size, 0));

await pool.close();
