import { Builder, ByteBuffer } from 'flatbuffers';
import { createPool, pullFrom, solveWith, withPayload } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import { expect, test } from 'vitest';
import { useBatchesOf } from '../../support/stream-tuning.js';
import { inVirtualTime, wait } from '../../support/virtual-time.js';

const ids = [...Array(200).keys()];

const builder = new Builder();
const buffer = Buffer.alloc(8);
const floats = new Float64Array(1);
const row = { id: 0 };
const map = new Map<string, number>();

function build(id: number): Uint8Array {
  builder.clear();
  builder.addInt32(id);
  builder.finish(builder.offset());
  return builder.asUint8Array();
}

test.each<[string, (id: number) => unknown, (payload: never) => unknown]>([
  ['a FlatBuffers builder', build, (bytes) => new ByteBuffer(bytes).readInt32(4)],
  ['a Buffer', (id) => buffer.subarray(0, buffer.write(`${id}`)), (bytes: Buffer) => Number(bytes.toString())],
  ['an ArrayBuffer', (id) => floats.fill(id).buffer, (bytes: ArrayBuffer) => new Float64Array(bytes)[0]],
  ['a view inside a new object', (id) => ({ view: floats.fill(id) }), ({ view }: { view: Float64Array }) => view[0]],
  ['an object', (id) => Object.assign(row, { id }), ({ id }: typeof row) => id],
  ['a Map', (id) => map.set('id', id), (entries: typeof map) => entries.get('id')],
])('withPayload may reuse %s', async (_, payload, decode) => {
  useBatchesOf(16);
  const pool = createPool(
    inlineWorker((value: unknown) => decode(value as never)),
    { size: 2 },
  );
  expect(
    await lastValueFrom(
      pullFrom(ids).pipe(solveWith(withPayload(pool, payload), { ordered: true }), toArray()),
    ).finally(() => pool.close()),
  ).toEqual(ids);
});

test.each([true, false])(
  'withPayload selects once per attempt, also for reassigned tasks (shared memory: %s)',
  (hasSharedMemory) =>
    inVirtualTime(
      async () => {
        useBatchesOf(16);
        const encoded: number[] = [];
        const started: number[] = [];
        const worker = inlineWorker<typeof row, number>(async ({ id }, { attempt }) => {
          started.push(id);
          // The rest of this task's batch is reclaimed.
          if (id === 100) await wait(10_000);
          else expect(Date.now()).toBeLessThan(10_000);
          if (id % 30 === 0 && attempt === 1) throw new Error('try again');
          return id;
        });
        const pool = createPool(worker, { size: 2, queueCapacity: 200 });
        const payload = (id: number) => {
          encoded.push(id);
          return Object.assign(row, { id });
        };
        expect(
          await lastValueFrom(
            pullFrom(ids).pipe(solveWith(withPayload(pool, payload), { ordered: true, retry: 1 }), toArray()),
          ),
        ).toEqual(ids);
        expect(encoded.sort()).toEqual(started.sort());
        await pool.close();
      },
      { hasSharedMemory },
    ),
);

test('a payload that throws or cannot be cloned fails alone, and none in its batch is computed twice', async () => {
  useBatchesOf(16);
  const encoded: number[] = [];
  const failed: number[] = [];
  const payload = (id: number) => {
    encoded.push(id);
    if (id === 50) throw new Error('malformed');
    return id === 90 ? Symbol() : id;
  };
  const pool = createPool(
    inlineWorker((id: unknown) => id),
    { size: 1 },
  );
  const results = await lastValueFrom(
    pullFrom(ids).pipe(
      solveWith(withPayload(pool, payload), {
        ordered: true,
        retry: 2,
        deadLetters: ({ index }) => failed.push(index),
      }),
      toArray(),
    ),
  );
  await pool.close();
  expect({ encoded, failed }).toEqual({ encoded: ids, failed: [50, 90] });
  expect(results).toEqual(ids.filter((id) => !failed.includes(id)));
});
