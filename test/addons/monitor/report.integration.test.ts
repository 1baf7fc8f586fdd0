import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { report, trace } from 'rearguard/report';
import { inlineWorker } from 'rearguard/testing';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/programs.js';

const recordIn = (page: string): unknown =>
  JSON.parse(/id="run">(.*?)<\/script>/s.exec(readFileSync(page, 'utf8'))?.[1] as string);

it('outcomes from a journal are counted, and no worker is drawn for them', async () => {
  const folder = temporaryFolder();
  const [page, events] = [join(folder, 'run.html'), join(folder, 'run.json')];
  const job = (tasks: string[]) =>
    workerPool({
      scheduler: tasks,
      worker: inlineWorker((task: string) => {
        if (task === 'bad') throw new Error('no');
        return task;
      }),
      size: 1,
      journal: fileJournal(join(folder, 'journal'), { id: String, replay: 'results' }),
      deadLetters: { next: () => undefined },
    });
  await job(['a', 'bad', 'b']).forEach(() => {});
  const resumed$ = job(['a', 'bad', 'b', 'c']);
  report(resumed$, page);
  trace(resumed$, events);
  await resumed$.forEach(() => {});
  expect(recordIn(page)).toMatchObject({
    lanes: 1,
    done: 1,
    reused: 2,
    bars: [{ task: 'c' }],
    failures: [{ task: 'bad', location: expect.stringMatching(/report\.integration\.test\.ts:\d+:\d+$/) }],
  });
  expect(readFileSync(events, 'utf8').match(/"ph":"X"/g)).toHaveLength(1);
});

it('report rejects invalid options', () => {
  const pool$ = workerPool({ scheduler: [1], worker: inlineWorker((task: number) => task) });
  const page = join(temporaryFolder(), 'run.html');
  expect(() => report(pool$, page, { earlier: { done: -1, failed: 0 } })).toThrow('earlier must be { done, failed }');
});
