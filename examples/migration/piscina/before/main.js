import { Piscina } from 'piscina';

const pool = new Piscina({ filename: new URL('../gzip.worker.js', import.meta.url).href });

const files = ['README.md', 'LICENSE', 'package.json'];
const sizes = await Promise.all(files.map((file) => pool.run(file)));
console.log(sizes);

await pool.close();
