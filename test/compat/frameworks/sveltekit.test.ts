import { test } from 'vitest';
import { runInDevelopment, runInProduction, type ServerApp } from './servers.js';

const app: ServerApp = {
  name: 'sveltekit',
  build: ['node_modules/vite/bin/vite.js', 'build'],
  output: 'build',
  start: ['build/index.js'],
  develop: ['node_modules/vite/bin/vite.js', 'dev'],
  sources: 'src/lib/server',
  entryPoints: ['page', 'route', 'action'],
};

test('a pool runs in the server that SvelteKit builds', () => runInProduction(app));

test('a pool runs in the SvelteKit dev server, which reloads an edited worker file', () => runInDevelopment(app));
