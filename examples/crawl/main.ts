// A link checker. It starts with one page and enqueues every page that it finds as a child task.
//   node build/examples/crawl/main.js [FOLDER] [START]     default: build/site, made by `npm run docs`
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type WorkerOf, workerPool } from 'rearguard';
import { claim, claims } from './claims.js';
import type solver from './page.worker.js';
import type { Page, Site } from './page.worker.js';

const MAX_PAGES = 65_536;
const NO_TASK = -1;

const [folder = 'build/site', start = 'index.html'] = process.argv.slice(2);
const root = resolve(folder);
if (!existsSync(join(root, start))) {
  console.error(`${join(root, start)} does not exist. To build the site of this project, run \`npm run docs\` first.`);
  process.exit(2);
}

const site: Site = { root, claims: claims(MAX_PAGES) };
claim(site.claims, start, NO_TASK);

const pages = new Map<string, Page>();
const startedAt = performance.now();

const worker: WorkerOf<typeof solver> = new URL('./page.worker.js', import.meta.url);

workerPool({
  scheduler: [start],
  worker,
  workerData: site,
}).subscribe({
  next: (page) => pages.set(page.page, page),
  error(error) {
    console.error(error);
    process.exitCode = 1;
  },
  complete: report,
});

function report(): void {
  const anchors = new Map([...pages].map(([path, page]) => [path, new Set(page.anchors)]));
  let links = 0;
  let outside = 0;
  const broken: string[] = [];
  for (const page of [...pages.values()].sort((a, b) => a.page.localeCompare(b.page))) {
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
    `${pages.size} pages, ${links} links, ${broken.length} broken, ${outside} external (not checked); ${seconds} s`,
  );
  if (broken.length > 0) process.exitCode = 1;
}
