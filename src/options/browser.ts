// Stands in for `node.ts` in browser builds, through the alias `#node-option-rules`.

import type { nodeRules as inNode } from './node.js';

/** Browsers ignore these options, so that one program can run everywhere. */
const ignored = (): never => undefined as never;

export const nodeRules: typeof inNode = {
  isolation: ignored,
  resourceLimits: ignored,
  env: ignored,
  execArgv: ignored,
};
