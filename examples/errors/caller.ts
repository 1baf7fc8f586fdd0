import { createPool, type TaskError } from 'rearguard';

const pool = createPool(new URL('./picky.worker.ts', import.meta.url), { size: 1 });

const checkout = () => pool.run('far too long for it');

await checkout().catch(({ stack, cause }: TaskError) => {
  console.log(stack?.includes('checkout'), (cause as Error).stack?.includes('picky.worker'));
});
await pool.close();
