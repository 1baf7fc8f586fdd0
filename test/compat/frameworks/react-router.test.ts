import { test } from 'vitest';
import { runInDevelopment, runInProduction, type ServerApp } from './servers.js';

const app: ServerApp = {
  name: 'react-router',
  build: ['node_modules/@react-router/dev/bin.cjs', 'build'],
  output: 'build',
  start: ['node_modules/@react-router/serve/bin.cjs', 'build/server/index.js'],
  develop: ['node_modules/@react-router/dev/bin.cjs', 'dev'],
  sources: 'app',
  entryPoints: ['page', 'route', 'action'],
};

test('a pool runs in the server that React Router builds', () => runInProduction(app));

test('a pool runs in the React Router dev server, which reloads an edited worker file', () => runInDevelopment(app));
