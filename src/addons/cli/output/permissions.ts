// Passes the permissions of a file on to the new file that takes its place, so that nobody gains access.
//
// If a file has an access control list (ACL), the group's bits of its mode are not the rights of its group. They limit
// the rights of that group, and of all users and groups that the list names. So the mode alone is not safe to copy.

import { spawnSync } from 'node:child_process';
import { fchmodSync, fchownSync, fstatSync, type Stats } from 'node:fs';
import { tryOr } from '../../../utils/try-or.js';

/** The mode of a file that must not be read by others, or not before `copyPermissions`. */
export const OWNER_ONLY = 0o600;

/**
 * Gives the file `fd` the owner, group, mode and ACL of the file `old`, whose status is given too. If the group or the
 * ACL cannot be kept, the group and all others get only the rights that both had.
 */
export function copyPermissions(old: string, { uid, gid, mode }: Stats, fd: number): void {
  // Only root may give a file away, and others may choose only among their own groups.
  const unchanged = -1;
  tryOr(() => fchownSync(fd, unchanged, gid));
  const hasGroup = fstatSync(fd).gid === gid;
  const shared = mode & (mode >> 3) & 0o007;
  // With another group, an ACL matters only if it can deny someone what all others may do. Otherwise it is left out,
  // because copying it would open a private file to that group for a moment.
  const hasAcl = process.platform !== 'linux' || ((hasGroup || shared !== 0) && copyAcl(old, fd));
  // Some file systems, such as FAT, have no modes.
  tryOr(() => fchmodSync(fd, hasGroup && hasAcl ? mode : (mode & 0o700) | (shared << 3) | shared));
  tryOr(() => fchownSync(fd, uid, unchanged));
}

/** Copies the ACL, or the lack of one, for which Node has no function. Returns whether that has worked. */
function copyAcl(old: string, fd: number): boolean {
  // The new file is passed as descriptor 3, because someone may have put a link in its place.
  const run = (program: string, ...flags: string[]) =>
    spawnSync(program, [...flags, '--', old, '/proc/self/fd/3'], { stdio: ['ignore', 'pipe', 'ignore', fd] });
  if (run('cp', '--attributes-only', '--preserve=mode').status !== 0) return false;
  // A `cp` may succeed, and yet drop the ACL, or leave one that the new file has inherited from its folder. `ls` puts
  // a plus after the mode of a file with an ACL, so both files must have one, or neither.
  const { status, stdout } = run('ls', '-dLnq');
  return status === 0 && String(stdout).match(/^.{10}\+/gm)?.length !== 1;
}
