import { createPool } from 'rearguard';

/** Uses a pool for the duration of a block, and returns it afterwards. */
export async function useInBlock(worker) {
  let used;
  {
    await using pool = createPool(worker, { size: 1 });
    await pool.run({ do: 'double', value: 1 });
    used = pool;
  }
  return used;
}
