/**
 * Returns the listeners of the process's `exit` event, without that of `expectUncaught`. That one stays for a second
 * after a signal. Test files share a process, so it may come from an earlier file, and go in the middle of a test.
 */
export const exitListeners = (): NodeJS.ExitListener[] =>
  process.listeners('exit').filter(({ name }) => name !== 'writeLines');
