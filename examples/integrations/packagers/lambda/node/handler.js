import { createPool } from 'rearguard';

const pool = createPool(new URL('./square.worker.js', import.meta.url));

export const handler = async ({ numbers }) => Promise.all(numbers.map((number) => pool.run(number)));
