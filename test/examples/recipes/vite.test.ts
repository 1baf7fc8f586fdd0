import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { browserBuildIn } from '../../compat/browser/support/builds.js';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';

const APP = join(ROOT, 'examples/vite');

test('Vite bundles the app and its worker, and nothing of Node with them', async () => {
  const outDir = temporaryFolder();
  const vite = join(ROOT, 'node_modules/vite/bin/vite.js');
  const { code, stderr } = await start('node', [vite, 'build', APP, '--outDir', outDir, '--emptyOutDir']).ended;
  expect(stderr).toBe('');
  expect(code).toBe(0);
  const scripts = readdirSync(join(outDir, 'assets')).filter((name) => name.endsWith('.js'));
  const names = scripts.map((name) => name.replace(/-[\w-]{8}\.js$/, '')).sort();
  expect(names).toEqual(['eager-inline', 'index', 'primes', 'primes.worker']);
  const bundled = scripts.map((name) => readFileSync(join(outDir, 'assets', name), 'utf8')).join('\n');
  expect(browserBuildIn(bundled)).toBe('production');
  expect(bundled).not.toMatch(/["']node:|__vite-browser-external/);
});
