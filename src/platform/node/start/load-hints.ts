import type { LoadHints } from '../../platform-types.js';

const NOT_MAIN = ' The file is imported, so the call must not depend on require.main or import.meta.main.';
const PLAIN = ' A plain module must export a function, and needs a URL in Node, with the package rearguard installed';

export const loadHints: LoadHints | undefined = {
  forError(error) {
    const { name, message } = (error ?? {}) as { name?: unknown; message?: unknown };
    if (name === 'SyntaxError') return ', or a file that it imports: `node --check` shows the line';
    if (/^Unknown file extension "\.[cm]?ts"/.test(String(message)))
      return ': compile it, run the program with tsx, or use Node 22.18 or later';
    if (message === 'expose() called in the master thread.')
      return ": in a process, it needs the packages threads and rearguard installed, not bundled. Leave out isolation: 'process'";
    return '';
  },
  forCleanExit: (file, call) =>
    `ended before it was ready (exit code 0): does ${file} call ${call}?${NOT_MAIN}${call === 'exposeSolver' ? PLAIN : ''}`,
};
