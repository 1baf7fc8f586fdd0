import { createPool, spreadArgs, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./arithmetic.ts')> = new URL('./arithmetic.ts', import.meta.url);
const open = () => createPool(spreadArgs(worker), { size: 1 });
export type ArithmeticPool = ReturnType<typeof open>;

const pool: ArithmeticPool = open();
console.log(await pool.solver('add').run([2, 3]));
await pool.close();
