import { test } from 'vitest';
import { runInDevelopment, runInProduction, type ServerApp } from './servers.js';

const app: ServerApp = {
  name: 'astro',
  build: ['node_modules/astro/bin/astro.mjs', 'build'],
  output: 'dist',
  start: ['dist/server/entry.mjs'],
  develop: ['node_modules/astro/bin/astro.mjs', 'dev'],
  sources: 'src',
  entryPoints: ['page', 'route', 'action'],
};

test('a pool runs in the server that Astro builds', () => runInProduction(app));

test('a pool runs in the Astro dev server, which reloads an edited worker file', () => runInDevelopment(app));
