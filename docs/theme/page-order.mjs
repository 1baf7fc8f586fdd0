// The menu of the site, in the order in which readers need it. "Previous" and "next" at the end of a page follow it too.
// A page belongs to the first group that names it. `*.md` stands for the pages of a folder that are not named anywhere, so a new page needs no entry.
import { readdirSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';

export const GROUPS = {
  'Getting started': ['start/getting-started.md', 'start/recipes.md', 'start/*.md'],
  /** See `reference-order.mjs`. */
  Reference: [],
  Guides: [
    'guides/pipelines.md',
    'guides/schedulers.md',
    'guides/workers.md',
    'guides/consuming.md',
    'guides/flow.md',
    'guides/keys.md',
    'guides/named-solvers.md',
    'guides/faults.md',
    'guides/queues.md',
    'guides/isolation.md',
    'guides/debugging.md',
    'guides/webassembly.md',
    'guides/typescript.md',
    'guides/runtimes.md',
    'guides/browsers.md',
    'guides/bundlers.md',
    'guides/frameworks.md',
    'guides/packagers.md',
    'guides/*.md',
    'guides/limits.md',
  ],
  'How-to': [
    'guides/how-to/huge-file.md',
    'guides/how-to/flaky-api.md',
    'guides/how-to/crawl.md',
    'guides/how-to/thumbnails.md',
    'guides/how-to/http-server.md',
    'guides/how-to/*.md',
    'guides/how-to/test.md',
    'guides/how-to/kubernetes.md',
  ],
  'Add-ons': [
    'addons/long-jobs.md',
    'addons/command-line.md',
    'addons/monitoring.md',
    'addons/testing.md',
    'addons/many-machines.md',
    'addons/*.md',
  ],
  'Moving over': ['start/comparison.md', 'start/moving-over/*.md'],
  Reliability: ['internals/reliability.md'],
  Performance: ['internals/performance.md'],
  Inside: ['architecture.md', 'internals/protocol.md', 'internals/*.md'],
};

const LANDING_PAGE = 'index.md';
const docs = fileURLToPath(new URL('..', import.meta.url));

const named = new Set([LANDING_PAGE, ...Object.values(GROUPS).flat()]);

/** The pages that an entry stands for. */
function pagesOf(entry) {
  if (!entry.endsWith('*.md')) return [entry];
  const folder = posix.dirname(entry);
  const files = existing(folder).filter((file) => file.endsWith('.md'));
  return files.map((file) => posix.join(folder, file)).filter((page) => !named.has(page));
}

/** The files of a folder; none if there is no such folder. */
function existing(folder) {
  try {
    return readdirSync(posix.join(docs, folder)).sort();
  } catch {
    return [];
  }
}

/** Every page but the first, from the folder `docs`, with its group. */
export const PAGES = new Map(
  Object.entries(GROUPS).flatMap(([group, entries]) => entries.flatMap(pagesOf).map((page) => [page, group])),
);
