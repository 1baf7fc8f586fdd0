import {
  appendFileSync,
  chmodSync,
  cpSync,
  readFileSync,
  readlinkSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { SCHEMA_VERSION } from '../../../../src/addons/journal/storage/schema.js';
import { COMMAND } from '../../../fixtures/journals/jobs.mjs';
import { runCommand } from '../../../support/command.js';
import { fixture } from '../../../support/pools.js';
import { newProject } from '../../../support/programs.js';

const FORMATS = Array.from({ length: SCHEMA_VERSION }, (_, at) => at + 1);

it.each(FORMATS)('the command lists the failures of format %i, and resumes with each line once', async (format) => {
  const home = newProject(fileURLToPath(fixture('journals')));
  cpSync(join(home, `format-${format}`), home, { recursive: true });
  writeFileSync(join(home, 'tasks.ndjson'), COMMAND.input);
  const read = (name: string): Buffer => readFileSync(join(home, name));
  const [journal, dead] = [read('command.journal'), read('command.dead')];

  // Up to format 4, a killed run has left its lines in the output itself. Since then, it leaves only a draft.
  appendFileSync(join(home, 'command.output'), '');
  renameSync(join(home, 'command.output'), join(home, 'target'));
  symlinkSync('target', join(home, 'command.output'));
  chmodSync(join(home, 'target'), 0o640);

  const listed = await runCommand(['journal', 'command.journal', '--failed'], '', home);
  expect(listed).toMatchObject({ code: 0, stdout: '{"name":"failing"}\n' });
  expect(read('command.journal').equals(journal)).toBe(true);

  const { code, stderr } = await runCommand(COMMAND.args, '', home);
  expect({ code, ran: stderr.match(/^running .*/gm) }).toEqual({ code: 3, ran: ['running stuck'] });
  expect(stderr).not.toContain('REARGUARD_');
  expect(String(read('command.output'))).toBe(`${COMMAND.output.join('\n')}\n`);
  expect(readlinkSync(join(home, 'command.output'))).toBe('target');
  expect(statSync(join(home, 'target')).mode & 0o777).toBe(0o640);
  expect(String(read('command.dead'))).toBe(String(dead));
});
