import { warn } from '#platform';

/** Returns what warns, once, of a message that cannot be read. Otherwise both sides would wait without a word. */
export function versionWarning(pool: string): () => void {
  let hasWarned = false;
  return () => {
    const advice = 'give its hosts and controllers the same version of rearguard and of their runtime';
    if (!hasWarned) warn(`a message in the pool ${pool} cannot be read, and is ignored: ${advice}`);
    hasWarned = true;
  };
}
