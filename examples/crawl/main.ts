// A link checker. It starts with one page, and visits every page that can be reached from there exactly once.
//   node main.ts [--processes] [FOLDER] [START]     default: build/site, made by `npm run docs`
import { existsSync } from 'node:fs';
import { join, normalize, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { createPool, type WorkerOf } from 'rearguard';
import { EMPTY, expand, from, lastValueFrom, mergeMap, type Observable, toArray } from 'rxjs';
import type solver from './page.worker.ts';
import type { Page } from './page.worker.ts';

const { values, positionals } = parseArgs({ options: { processes: { type: 'boolean' } }, allowPositionals: true });
const [folder = 'build/site', start = 'index.html'] = positionals;
const root = resolve(folder);
if (!existsSync(join(root, start))) {
  console.error(`${join(root, start)} does not exist. To build the site of this project, run \`npm run docs\` first.`);
  process.exit(2);
}

const startedAt = performance.now();

const worker: WorkerOf<typeof solver> = new URL('./page.worker.ts', import.meta.url);
const pool = createPool(worker, { workerData: root, isolation: values.processes ? 'process' : 'thread' });

// Only the main thread decides what to visit, so the workers need no shared state.
const seen = new Set<string>();

function visit(path: string): Observable<Page> {
  if (seen.has(path)) return EMPTY;
  seen.add(path);
  return pool.run$(path);
}

const linkedPages = ({ links }: Page) => links.map(({ to }) => to).filter((path) => path.endsWith('.html'));
const pages$ = visit(normalize(start)).pipe(expand((page) => from(linkedPages(page)).pipe(mergeMap(visit))));

try {
  report(await lastValueFrom(pages$.pipe(toArray())));
} finally {
  await pool.close();
}

function report(pages: Page[]): void {
  const anchors = new Map(pages.map(({ page, anchors }) => [page, new Set(anchors)]));
  let links = 0;
  let outside = 0;
  const broken: string[] = [];
  for (const page of pages.sort((a, b) => a.page.localeCompare(b.page))) {
    links += page.links.length + page.broken.length;
    outside += page.outside;
    for (const href of page.broken) broken.push(`${page.page}: ${href}: no such file`);
    for (const { href, to, anchor } of page.links) {
      const there = anchors.get(to);
      if (anchor !== '' && there && !there.has(anchor))
        broken.push(`${page.page}: ${href}: the page has no such anchor`);
    }
  }
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  for (const line of broken) console.log(line);
  console.log(
    `${pages.length} pages, ${links} links, ${broken.length} broken, ${outside} external (not checked); ${seconds} s`,
  );
  if (broken.length > 0) process.exitCode = 1;
}
