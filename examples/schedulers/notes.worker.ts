import { readFileSync } from 'node:fs';
import { exposeScheduler } from 'rearguard/worker';

/** Reads and parses the whole file at once. This blocks only the scheduler's thread. */
export default exposeScheduler(function* (path: string) {
  const notes: { text: string }[] = JSON.parse(readFileSync(path, 'utf8'));
  for (const { text } of notes) yield text;
});
