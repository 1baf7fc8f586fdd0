import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { withTable } from '../../support/generated-table.js';
import { EXAMPLES } from './build-app.js';

export interface Tested {
  readonly name: string;
  /** The folder of its example. */
  readonly folder: string;
  readonly version: string;
}

/** Inserts the table of bundler requirements into a page. The requirements are read from the tested examples. */
export function withBundlers(page: string, bundlers: readonly Tested[]): string {
  const rows = bundlers.map(({ name, folder, version }) => {
    const example = join(EXAMPLES, folder);
    const settings = readdirSync(example).map((file) => readFileSync(join(example, file), 'utf8'));
    const text = settings.join('\n');
    const found = (part: string): string =>
      text.includes(`${part}/square.worker.js`) ? 'second entry point' : 'detected';
    const address = text.includes('main-with-worker') ? '`() => new Worker(new URL(…))`' : '`new URL(…)`';
    return [`${name} ${version}`, found('page'), found('node'), address];
  });
  const titles = ['', 'Worker file in a browser build', 'Worker file in a Node build', '`worker` in Node'];
  return withTable(page, 'bundlers', () => [titles, ...rows]);
}
