import { RUNTIMES } from '../../support/runtimes.mjs';

/** Astro has the highest minimum version: 22.23.4. */
const isNew = process.versions.node.localeCompare('22.23.4', 'en', { numeric: true }) >= 0;

/** A Node that is new enough for the frameworks. `node test/compat/install.mjs runtimes` installs it. */
export const NODE: string = isNew
  ? process.execPath
  : (RUNTIMES.find(({ name }) => name === 'Node 24')?.command[0] ?? process.execPath);
