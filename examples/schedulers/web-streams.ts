import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2 });

/** Simulates the body of a response. */
const body = new Blob(['the first line\n', 'the second\nand ', 'the third']).stream();

/** Splits text into lines, even if a line spans several chunks. */
function lines(): TransformStream<string, string> {
  let rest = '';
  return new TransformStream({
    transform(chunk, controller) {
      const parts = (rest + chunk).split('\n');
      rest = parts.pop() ?? '';
      for (const line of parts) controller.enqueue(line);
    },
    flush(controller) {
      if (rest !== '') controller.enqueue(rest);
    },
  });
}

const texts = body.pipeThrough(new TextDecoderStream()).pipeThrough(lines());
const counts$ = pullFrom(texts).pipe(solveWith(pool, { ordered: true }));

for await (const count of pullFrom(counts$)) console.log(count);

await pool.close();
