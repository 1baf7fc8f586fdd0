import { createPool } from 'rearguard';
import { Fuse, Money, serializer } from '../../../../test/fixtures/serializer/serializer.mjs';

async function tryAll() {
  const worker = () => new Worker(new URL('./echo.worker.js', import.meta.url), { type: 'module' });
  const pool = createPool(worker, { size: 1, serializer });
  const seen = [(await pool.run(new Money(21))).cents, await pool.run(new Fuse(3)).catch(String)];
  await pool.close();
  return [...seen, await createPool(worker, { size: 1 }).run(1).catch(String)];
}

globalThis.seen = tryAll();
