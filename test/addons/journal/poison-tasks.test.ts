import { join } from 'node:path';
import { type JournalRecord, readJournal } from 'rearguard/journal';
import { expect } from 'vitest';
import { folder } from '../../support/journaled.js';
import { itOnPosix } from '../../support/posix.js';
import { start } from '../../support/programs.js';

const JOB = join(import.meta.dirname, '../../fixtures/poison-job.mjs');

itOnPosix(
  'process isolation turns a task that kills its process into a stored failure, and the job completes',
  async () => {
    const path = join(folder(), 'job.journal');
    const run = async (isolation: 'thread' | 'process') => {
      const options = { path, count: 20, size: 1, special: { 7: { kills: true } }, isolation };
      const { child, ended } = start('node', [JOB, JSON.stringify(options)]);
      return [(await ended).code, child.signalCode];
    };
    expect(await run('thread')).toEqual([null, 'SIGKILL']);
    expect(await run('process')).toEqual([0, null]);

    const failed: JournalRecord[] = [];
    for await (const record of readJournal(path)) if (record.status === 'failed') failed.push(record);
    expect(failed).toMatchObject([{ number: 7, task: { n: 7, kills: true }, attempts: 3 }]);
    expect(failed[0]?.history.at(-1)?.error).toMatchObject({
      name: 'WorkerLostError',
      attempts: 3,
      reason: expect.stringContaining('was killed by SIGKILL'),
      exitCode: undefined,
      signal: 'SIGKILL',
      pid: expect.any(Number),
    });
    expect(await readJournal(path).summary()).toMatchObject({ done: 19, failed: 1, runs: 2 });
  },
);
