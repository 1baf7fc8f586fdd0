import { spawnSync } from 'node:child_process';

/**
 * Keeps Git from showing or committing the built files that replace the placeholders in `dist`. Outside a clone, or
 * without Git, there is nothing to hide, so a failure is ignored.
 */
export function hidePlaceholders() {
  const { stdout: input } = spawnSync('git', ['ls-files', 'dist']);
  spawnSync('git', ['update-index', '--skip-worktree', '--stdin'], { input });
}
