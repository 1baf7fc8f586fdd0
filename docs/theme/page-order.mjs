// The menu of the site, in the order in which readers need it. "Previous" and "next" at the end of a page follow it too.
// A page belongs to the first group that names it. `*.md` stands for the pages of a folder that are not named anywhere, so a new page needs no entry.
import { readdirSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';

export const GROUPS = {
  'Getting started': ['guides/getting-started.md'],
  Guides: [
    'guides/recipes.md',
    'guides/pipelines.md',
    'guides/schedulers.md',
    'guides/workers.md',
    'guides/consuming.md',
    'guides/flow.md',
    'guides/named-solvers.md',
    'guides/windows.md',
    'guides/keys.md',
    'guides/faults.md',
    'guides/queues.md',
    'guides/isolation.md',
    'guides/testing.md',
    'guides/monitoring.md',
    'guides/runtimes.md',
    'guides/browsers.md',
    'guides/bundlers.md',
    'guides/frameworks.md',
    'guides/packagers.md',
    'guides/many-machines.md',
    'guides/shared-hosts.md',
    'guides/*.md',
    'guides/limits.md',
  ],
  'How-to': [
    'how-to/huge-file.md',
    'how-to/long-jobs.md',
    'how-to/flaky-api.md',
    'how-to/crawl.md',
    'how-to/thumbnails.md',
    'how-to/http-server.md',
    'how-to/*.md',
    'how-to/test.md',
    'how-to/kubernetes.md',
    'how-to/hosts-from-a-shell.md',
    'how-to/watch-hosts.md',
    'how-to/systemd.md',
    'how-to/keda.md',
  ],
  'Moving over': ['comparison.md', 'moving-over/*.md'],
  /** The modules of the package. */
  Reference: [],
  Reliability: ['reliability.md'],
  Performance: ['performance.md', 'scale.md'],
  Inside: ['architecture.md', 'protocol.md', '*.md'],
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
