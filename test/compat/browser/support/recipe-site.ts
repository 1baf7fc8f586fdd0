import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type OutgoingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { InlineConfig } from 'vite';
import { onTestFinished } from 'vitest';
import { installApp } from './app.js';
import { buildForProduction } from './builds.js';

/** Copies a folder of examples to a new project, and adds or replaces `files`. */
export function copySnippets(name: string, folder: string, files: Record<string, string>): string {
  const home = installApp(`recipes-${name}`, `../../../examples/${folder}`);
  const page = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="./page.js"></script>';
  // Without a package.json, the project would inherit the repository's `sideEffects: false`.
  const all = { 'package.json': '{ "type": "module" }', 'index.html': page, ...files };
  for (const [file, text] of Object.entries(all)) writeFileSync(join(home, file), text);
  return home;
}

export async function buildSite(root: string, config: InlineConfig = {}): Promise<void> {
  await buildForProduction({ root, configFile: false, logLevel: 'error', ...config });
}

/** Serves a project's build until the current test ends, and returns the new origin. */
export async function serveSite(
  home: string,
  headersOf: (path: string) => OutgoingHttpHeaders = () => ({}),
): Promise<string> {
  const server = createServer(({ url = '' }, response) => {
    const [type, name] = url === '/' ? ['text/html', 'index.html'] : ['text/javascript', url];
    const file = join(home, 'dist', name);
    if (existsSync(file)) response.writeHead(200, { 'Content-Type': type, ...headersOf(url) }).end(readFileSync(file));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
