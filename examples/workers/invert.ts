import { createPool, type WorkerOf } from 'rearguard';
import type solver from './invert.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./invert.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

const image = new Uint8Array(1_000_000).fill(1);
const inverted = await pool.run(image, { transferList: [image.buffer] });
console.log(`The first pixel is ${inverted[0]}`);
console.log(`${image.length} bytes remain in the original`);

await pool.close();
