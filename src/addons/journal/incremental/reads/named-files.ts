// A task _names_ a file if one of its strings is the path, or the path's tail in whole segments.

import { normalize, sep } from 'node:path';
import { forEachMember } from '../../../../base/serialization/object-graph.js';
import { isObject } from '../../../../utils/is-object.js';

/** No longer string is a path. */
export const MAX_PATH_LENGTH = 4096;

/** Returns the strings of a task, at any depth. */
export function stringsOf(task: unknown): string[] {
  const members = new Set([task]);
  const strings: string[] = [];
  // `members` grows during this loop.
  for (const member of members) {
    if (typeof member === 'string' && member.length <= MAX_PATH_LENGTH) strings.push(member);
    else if (isObject(member) && !ArrayBuffer.isView(member)) forEachMember(member, (inner) => members.add(inner));
  }
  return strings;
}

/** Returns the segments with which each path that a string names must end: `a/b` for `../a/b/` or `/a/b`. */
export const tailOf = (text: string): string =>
  normalize(text.replace(/^file:\/\//, '')).replace(/^(\.\.[\\/]|[\\/])+|[\\/]$/g, '');

/** Lists the tails of an absolute path, from its last segment alone to all of them. */
export const tailsOf = (path: string): string[] =>
  path.split(sep).map((_, at, segments) => segments.slice(-1 - at).join(sep));
