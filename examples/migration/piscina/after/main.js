import { createPool } from 'rearguard';

const pool = createPool(new URL('../gzip.worker.js', import.meta.url));

const files = ['README.md', 'LICENSE', 'package.json'];
const sizes = await Promise.all(files.map((file) => pool.run(file)));
console.log(sizes);

await pool.close();
