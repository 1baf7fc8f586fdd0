import { exposeScheduler, exposeSolvers, type TaskContext, transfer } from 'rearguard/worker';
import { copies, create, instancesIn, type Kind, openBitmaps, Price, transferListOf } from './media.js';

// The worker takes each frame out of the call that has brought it, so the call's argument is copied first.
// In Chromium, `data` is null if the message was nested too deeply. Throwing here would hide that from the pool.
self.addEventListener('message', ({ data }) => copies.push(data?.args ? { ...data.args[0] } : data));

/** Finds the counter in each kind of task of `incrementInBatches`. */
const COUNTER_OF: Record<string, (task: never) => number[] | Uint8Array | Map<number, number>> = {
  array: ({ rows }: { rows: [[number[]]] }) => rows[0][0],
  namedProperty: ({ counter }) => counter,
  map: ({ counter }) => counter,
  mapValue: (task: Map<string, number[]>) => task.get('counter') as number[],
  view: ({ counter }) => counter,
  cause: ({ error }: { error: Error }) => error.cause as number[],
};

const heap = new Uint8Array(new WebAssembly.Memory({ initial: 16 }).buffer);
let cancelledStreams = 0;

function counter(): ReadableStream<number> {
  let next = 0;
  return new ReadableStream({
    // After three chunks it stays silent, so it is cancelled during a pending read.
    pull: (controller) => (next < 3 ? controller.enqueue(next++) : undefined),
    cancel: () => void cancelledStreams++,
  });
}

function make(kind: Kind): object {
  const media = create[kind]();
  return transfer(media, transferListOf(media));
}

exposeScheduler(counter);

exposeSolvers({
  make,
  counter,
  openBitmaps,
  cancelledStreams: () => cancelledStreams,
  copiesOf: (kind: Kind) => instancesIn(copies, kind).length,
  echo: (value: unknown) => value,
  price: () => ({ price: new Price() }),
  reportPrice: (_: unknown, { reportProgress }: TaskContext) => reportProgress(new Price()),
  sendBack: ({ media }: { media: object }) => transfer({ media }, transferListOf(media)),
  increment: ({ shared }: { shared: { count: number } }) => ++shared.count,
  incrementIn([kind, task]: [string, never]) {
    const counter = COUNTER_OF[kind]?.(task) ?? [];
    if (counter instanceof Map) return counter.set(0, Number(counter.get(0)) + 1).get(0);
    counter[0] = Number(counter[0]) + 1;
    return counter[0];
  },
  largestBatch: () => Math.max(...copies.map((copy) => Object(copy).rearguardFrame?.values?.length ?? 0)),
  fromHeap: (n: number) => (n === 2 ? () => n : transfer(heap.fill(n).subarray(8, 10), [heap.buffer])),
  nest: (depth: number) => Array.from({ length: depth }).reduce((next) => ({ next }), null),
  block(isEndless: boolean) {
    while (isEndless);
    return 'finished';
  },
  failOnce({ bitmap }: { bitmap: ImageBitmap }, { attempt, reportProgress }: TaskContext) {
    const { width } = bitmap;
    reportProgress(bitmap);
    bitmap.close();
    if (attempt === 1) throw new Error('first attempt');
    return width;
  },
  async makeWhenAborted(_: unknown, { signal, reportProgress }: TaskContext) {
    reportProgress('started');
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return make('ImageBitmap');
  },
});
