import { createPool, pullFrom, registerSerializer, solveWith, spreadArgs } from 'rearguard';
import { Transfer } from 'threads';
import { Money, serializer } from '../../../../test/fixtures/threads-js/money.mjs';
import url from './calls.worker.js?worker&url';

registerSerializer(serializer);

async function tryAll(worker) {
  const pool = createPool(spreadArgs(worker), { size: 1 });
  const run = (solver, ...args) => pool.solver(solver).run(args);
  const fault = (solver, options) =>
    pool
      .solver(solver)
      .run([], { maxCrashes: 1, ...options })
      .catch(String);
  const buffer = new ArrayBuffer(2 ** 18);
  const values = [];
  for await (const value of pullFrom([[[0, false, '', null]]]).pipe(solveWith(pool.solver('values'))))
    values.push(value);
  const seen = {
    values,
    cents: (await run('double', new Money(21))).cents,
    sizes: [(await run('size', Transfer(buffer))).buffer.byteLength, buffer.byteLength],
    uncaught: await fault('uncaught'),
    rejection: await fault('rejection'),
    hang: await fault('hang', { timeout: 20 }),
    sum: await run('add', 2, 3),
  };
  await pool.close();
  return seen;
}

const factory = () => new Worker(new URL('./calls.worker.js', import.meta.url), { type: 'module' });
globalThis.seen = Promise.all([new URL(url, location.href), factory].map(tryAll));
