import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { type TaskFormat, TaskReader } from '../../../src/addons/cli/input.js';
import { temporaryFolder } from '../../support/programs.js';

function open(contents: string[], format: Partial<TaskFormat> = {}) {
  const folder = temporaryFolder();
  const files = contents.map((content, index) => {
    const file = join(folder, `${index}.ndjson`);
    writeFileSync(file, content);
    return file;
  });
  const events = { started: vi.fn(), broken: vi.fn(), waitForDrain: () => undefined };
  const defaults = { lines: false, key: undefined, priority: undefined, id: undefined };
  return { reader: new TaskReader(files, { ...defaults, ...format }, events), files, events };
}

it('counts lines per file, and reports the start only once', async () => {
  const { reader, files, events } = open(['1\n2\n', '', '\n{\n3']);
  const tasks: unknown[] = [];
  for await (const task of reader) tasks.push(task);
  expect(tasks).toEqual([1, 2, 3]);
  expect(events.broken.mock.calls).toMatchObject([[{ at: `${files[2]}:2`, input: '{' }]]);
  expect(events.started).toHaveBeenCalledOnce();
});

it('rejects a first task whose priority is not a number', async () => {
  const { reader } = open(['{"rank":"high"}\n'], { priority: 'rank' });
  await expect(reader.next()).rejects.toThrow('the field rank of the task must be a number');
  await reader.return();
});

it('discards buffered lines and later files when it is closed', async () => {
  const { reader } = open(['1\n2\n', '3\n']);
  await reader.next();
  await reader.return();
  expect(await reader.next()).toMatchObject({ done: true });
});
