import { expect, it } from 'vitest';
import { start } from '../support/programs.js';

it.each(['threads', 'inline'])(
  'keeps the process alive during an outage only while a caller waits: %s',
  async (kind) => {
    const { code, stdout } = await start('node', ['test/fixtures/startup/outage.mjs', kind]).ended;
    expect({ code, stdout }).toEqual({ code: 0, stdout: 'ready\nno database\n' });
  },
);
