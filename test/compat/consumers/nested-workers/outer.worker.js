import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createPool } from 'rearguard';
import { exposeSolver } from 'rearguard/worker';
import greeting from './greeting.txt';

const inner = createPool(new URL('./inner.worker.js', import.meta.url), { size: 1 });
const text = readFileSync(join(__dirname, greeting), 'utf8').trim();

export default exposeSolver(async (name) => `${text} ${await inner.run(name)}`);
