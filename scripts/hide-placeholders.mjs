import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';

/** Keeps Git from showing or committing the built files that replace the placeholders in `dist`. */
export function hidePlaceholders() {
  if (!existsSync('.git')) return;
  const input = execFileSync('git', ['ls-files', 'dist']);
  execFileSync('git', ['update-index', '--skip-worktree', '--stdin'], { input });
}
