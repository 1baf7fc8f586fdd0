import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { withTable } from '../../support/generated-table.js';
import { EXAMPLES } from './packed-app.js';

/** A packaging method, and the folder of its example if it needs one. */
export interface Way {
  readonly name: string;
  readonly example?: string;
}

/** Inserts the table of packaging requirements into a page. The settings are read from the tested examples. */
export const withPackagers = (page: string, ways: readonly Way[]): string =>
  withTable(page, 'packagers', () => [
    ['', 'Required configuration'],
    ...ways.map(({ name, example }) => [name, example ? settingOf(join(EXAMPLES, example)) : 'none']),
  ]);

function settingOf(example: string): string {
  const files = readdirSync(example).filter((file) => /\.(js|sh)$/.test(file));
  const text = files.map((file) => readFileSync(join(example, file), 'utf8')).join('\n');
  const plugin = /bundleWorkers\.[^\]]+/.exec(text)?.[0];
  if (plugin) return `\`${plugin}\``;
  return text.includes('square.worker.js') ? 'the worker file as a second entry point' : 'none';
}
