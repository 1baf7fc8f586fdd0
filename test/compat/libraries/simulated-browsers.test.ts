// The `File`, `Blob` and `ImageData` of jsdom and happy-dom are written in JavaScript, so structured clone empties them.
import { Window } from 'happy-dom';
// @ts-expect-error: jsdom has no types.
import { JSDOM } from 'jsdom';
import { createPool, solveWith, withPayload, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { transfer } from 'rearguard/worker';
import { of } from 'rxjs';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { all, anyWorker } from '../../support/pools.js';

const jsdom = new JSDOM().window;
const happyDom = new Window();

afterEach(() => void vi.unstubAllGlobals());
afterAll(() => Promise.all([jsdom.close(), happyDom.happyDOM.close()]));

const describeFile = async (file: File): Promise<string> => `${file.name}: ${await file.text()}`;

describe.each([
  ['jsdom', jsdom],
  ['happy-dom', happyDom],
])('with the globals of %s', (_, window) => {
  beforeEach(() => void vi.stubGlobal('File', window.File).stubGlobal('Blob', window.Blob));
  const upload = (): File => new File(['a,b'], 'rows.csv');

  it('an inline worker gets a file, alone, inside a task, or beside a transferred buffer', async () => {
    await using pool = createPool(
      inlineWorker({
        alone: describeFile,
        inside: ({ files }: { files: Map<string, File> }) => describeFile(files.get('first') as File),
      }),
    );
    const files = new Map([['first', upload()]]);
    const buffer = new ArrayBuffer(8);
    const beside = { files, buffer };
    const seen = await Promise.all([
      pool.solver('alone').run(upload()),
      pool.solver('inside').run({ files }),
      pool.solver('inside').run(beside, { transferList: [buffer] }),
    ]);
    expect(seen).toEqual(['rows.csv: a,b', 'rows.csv: a,b', 'rows.csv: a,b']);
  });

  it('an inline worker returns, yields and enqueues files', async () => {
    const worker = inlineWorker(function* (task: File | 'start', { enqueue }) {
      if (task === 'start') enqueue(upload());
      const buffer = new ArrayBuffer(8);
      yield task === 'start' ? transfer({ file: upload(), buffer }, [buffer]) : { file: task };
    });
    const results = await all(workerPool({ worker, scheduler: ['start' as const] }));
    expect(await Promise.all(results.map(({ file }) => describeFile(file)))).toEqual([
      'rows.csv: a,b',
      'rows.csv: a,b',
    ]);
  });

  it('an inline worker gets a file as its data, as a broadcast and as a payload', async () => {
    const received: File[] = [];
    const keep = (file: File): void => void received.push(file);
    const worker = inlineWorker(keep, { setup: keep, onBroadcast: keep });
    await using pool = createPool(worker, { size: 1, workerData: upload() });
    pool.broadcast(upload());
    await all(of({ file: upload() }).pipe(solveWith(withPayload(pool, ({ file }: { file: File }) => file))));
    expect(await Promise.all(received.map(describeFile))).toEqual(['rows.csv: a,b', 'rows.csv: a,b', 'rows.csv: a,b']);
  });

  it.each(['thread', 'process'] as const)('a %s refuses a file, and says what to do', async (isolation) => {
    await using pool = createPool(anyWorker, { size: 1, isolation });
    await expect(pool.run({ do: 'echo', value: [upload()] })).rejects.toMatchObject({
      name: 'TaskError',
      cause: {
        name: 'DataCloneError',
        message: expect.stringMatching(
          /task\.value\[0\].*is simulated.*send its bytes instead, or test with inlineWorker/,
        ),
      },
    });
    expect(await pool.run({ do: 'echo', value: await upload().text() })).toBe('a,b');
  });
});

it('an inline worker gets a copy of the ImageData of happy-dom, and a thread refuses it', async () => {
  vi.stubGlobal('ImageData', happyDom.ImageData);
  const image = new happyDom.ImageData(Uint8ClampedArray.of(1, 2, 3, 4), 1, 1);
  await using inline = createPool(inlineWorker(({ data, width }: typeof image) => [width, ...data.reverse()]));
  expect(await inline.run(image)).toEqual([1, 4, 3, 2, 1]);
  expect([...image.data]).toEqual([1, 2, 3, 4]);

  await using threads = createPool(anyWorker, { size: 1 });
  await expect(threads.run({ do: 'echo', value: image })).rejects.toThrow('is simulated');
});
