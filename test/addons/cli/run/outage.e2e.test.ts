import { describe, expect, it } from 'vitest';
import { lines, numbers, shell } from '../shell.js';

/** The task 2 is really bad. The service is down for the tasks from `DOWN_FROM` on. */
const worker = `export default (task) => {
  if (task === 2) throw new Error('bad row');
  if (task >= process.env.DOWN_FROM) throw new Error('unavailable');
  return task;
};`;
const run = 'rearguard run worker.mjs tasks --size 1 --isolation thread';
const valuesOf = (text: string) => JSON.parse(`[${text.trim().split('\n')}]`);
const sorted = (text: string): string => lines(valuesOf(text).sort((a: number, b: number) => a - b));
const tasksOf = (letters: string): number[] => valuesOf(letters).map(({ task }: { task: number }) => task);
const goodRows = (count: number): string => numbers(count).replace('2\n', '');

describe.each(['--only-new >> out', '--output out'])('an outage in a run with a journal and %s', (output) => {
  it.each([
    { flag: '', limit: 1_000, count: 1_200 },
    { flag: '--max-failures-in-a-row 5', limit: 5, count: 50 },
  ])('stops the run after $limit failures, and --resume solves all good rows', async ({ flag, limit, count }) => {
    const resume = `${run} --journal j --resume --dead dead ${flag} ${output}`;
    const { stdout, stderr, read } = await shell(
      `DOWN_FROM=11 ${resume}; echo $?; cp dead stopped; ${resume} 2> log; echo $?`,
      { 'worker.mjs': worker, tasks: numbers(count) },
    );
    expect(stdout).toBe('1\n3\n');
    expect(stderr).toMatch(new RegExp(`${limit} tasks in a row have failed.*--max-failures-in-a-row.*unavailable`));
    expect(tasksOf(read('stopped'))).toContain(11);
    expect(sorted(read('out'))).toBe(goodRows(count));
    expect(tasksOf(read('dead'))).toEqual([2]);
  });
});

describe('a run without a journal', () => {
  const files = { 'worker.mjs': worker, tasks: numbers(1_200) };

  it('has no limit of failures by default', async () => {
    const { stderr, read } = await shell(`DOWN_FROM=1 ${run} --dead dead`, files);
    expect(stderr).not.toContain('in a row');
    expect(tasksOf(read('dead'))).toHaveLength(1_200);
  });

  it('stops at --max-failures-in-a-row', async () => {
    const script = `DOWN_FROM=4 ${run} --ordered --dead dead --max-failures-in-a-row 3; echo $?`;
    const { stdout, stderr, read } = await shell(script, files);
    expect({ stdout, dead: tasksOf(read('dead')) }).toEqual({ stdout: '1\n3\n1\n', dead: [2, 4, 5] });
    expect(stderr).toContain('3 tasks in a row have failed');
  });
});

it.each(['--only-new >> out', '--output out'])(
  '--resume tries the task again that has ended --fail-fast: %s',
  async (output) => {
    const resume = `${run} --journal j --resume --fail-fast --dead dead ${output}`;
    const { stdout, read } = await shell(`DOWN_FROM=5 ${resume}; echo $?; cp dead stopped; ${resume}; echo $?`, {
      'worker.mjs': worker,
      tasks: goodRows(9),
    });
    expect(tasksOf(read('stopped'))).toContain(5);
    expect({ stdout, out: sorted(read('out')), dead: read('dead') }).toEqual({
      stdout: '1\n0\n',
      out: goodRows(9),
      dead: '',
    });
  },
);
