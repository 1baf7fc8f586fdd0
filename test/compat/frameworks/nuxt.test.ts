import { test } from 'vitest';
import { runInDevelopment, runInProduction, type ServerApp } from './servers.js';

const app: ServerApp = {
  name: 'nuxt',
  build: ['node_modules/nuxt/bin/nuxt.mjs', 'build'],
  output: '.output',
  isComplete: true,
  start: ['.output/server/index.mjs'],
  develop: ['node_modules/nuxt/bin/nuxt.mjs', 'dev'],
  sources: 'server',
  // Nuxt has no actions.
  entryPoints: ['page', 'route'],
};

test('a pool runs in the server that Nuxt builds', () => runInProduction(app));

test('a pool runs in the Nuxt dev server, which reloads an edited worker file', () => runInDevelopment(app));
