import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { howToGetServer } from '../../../src/addons/cli/server/server-advice.js';

it('advises the releases, in one line, where the system is not Debian', () => {
  expect(howToGetServer('/cache', 'ID=ubuntu\nID_LIKE=debian\n')).toMatch(/^download .*\/releases, .* into \/cache$/);
});

it('advises commands for Debian that a shell can read, whatever the folder', () => {
  const [, input] = howToGetServer("/home/o'neil/my cache", 'ID=debian\n').split('\n\n');
  expect(input).toContain('debian trixie main');
  execFileSync('sh', ['-n'], { input });
});
