import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { howToGetServer } from '../../../src/addons/cli/server/server-advice.js';

it('points to the release downloads in one line on systems other than Debian', () => {
  expect(howToGetServer('/cache', 'ID=ubuntu\nID_LIKE=debian\n')).toMatch(/^download .*\/releases, .* in \/cache$/);
});

it('suggests valid shell commands on Debian for any folder name', () => {
  const [, input] = howToGetServer("/home/o'neil/my cache", 'ID=debian\n').split('\n\n');
  expect(input).toContain('debian trixie main');
  execFileSync('sh', ['-n'], { input });
});
