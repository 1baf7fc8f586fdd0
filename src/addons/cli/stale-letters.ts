// Without `--output`, a resumed run appends to the file of `--dead`. So that file may list tasks that have succeeded
// since: those that were mended, and those whose failures a stopped run has not kept.

import { Buffer } from 'node:buffer';
import { createReadStream, writeFileSync } from 'node:fs';
import { statOf } from '../../base/platform/node/file-status.js';
import { tryOr } from '../../utils/try-or.js';
import { readFailed } from '../journal/read-journal.js';
import { parseJson } from '../task-json.js';
import { hasContent } from './files.js';
import { readLines, textOf } from './input-lines.js';
import { taskLine } from './json.js';
import { writeError } from './resumable-files.js';

/** Leaves one letter, the latest, for each failure in the journal. The lines that name no task all stay. */
export async function removeStaleLetters(path: string, journal: string): Promise<void> {
  if (!hasContent(path) || !statOf(path)?.isFile()) return;
  /** Without `--id`, equal tasks may have failed, so they are counted. */
  const failures = new Map<string, number>();
  for await (const { task } of readFailed(journal)) {
    const text = taskLine(task);
    failures.set(text, (failures.get(text) ?? 0) + 1);
  }
  const lines: string[] = [];
  for await (const block of readLines(createReadStream(path))) {
    for (const line of block) lines.push(textOf(line));
  }
  const isKept = (line: string): boolean => {
    const letter = Object(tryOr(() => parseJson(line)));
    if (!('task' in letter)) return true;
    const text = taskLine(letter.task);
    const count = failures.get(text) ?? 0;
    failures.set(text, count - 1);
    return count > 0;
  };
  const kept = lines.reverse().filter(isKept).reverse();
  if (kept.length === lines.length) return;
  // The file is rewritten in place, so that it keeps its owner and its links.
  try {
    writeFileSync(path, Buffer.concat(kept.map((line) => Buffer.from(`${line}\n`))));
  } catch (error) {
    throw writeError(path, error);
  }
}
