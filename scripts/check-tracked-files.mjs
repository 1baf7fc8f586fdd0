// Fails if Git tracks a file that a .gitignore names, such as a packed or a built one.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';

// In a container, the checkout may belong to another user.
const trust = ['-c', `safe.directory=${process.cwd()}`];
const list = ['ls-files', '--cached', '--ignored', '--exclude-per-directory=.gitignore'];

// A downloaded copy of the source has no repository.
const files = existsSync('.git') ? execFileSync('git', [...trust, ...list], { encoding: 'utf8' }) : '';
if (files) {
  console.error(`Git tracks these packed or built files. Remove them with git rm --cached:\n${files}`);
  process.exitCode = 1;
}
