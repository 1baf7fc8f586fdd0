import { closeSync, openSync, writeSync } from 'node:fs';
import { importSource } from '../sources.mjs';
import { idOf } from './task-id.mjs';

const { LineWriter } = await importSource('addons/journal/format/line-writer');
const { headerText, takenText } = await importSource('addons/journal/format/record-text');

/** Writes a journal with the outcomes of so many tasks, as a run would, in a second or two. */
export function writeJournal(path, count, tasks) {
  const file = openSync(path, 'w');
  writeSync(file, headerText({ version: 1, job: { worker: 'none', aliases: [], text: '' }, tasks, at: Date.now() }));
  const lines = new LineWriter();
  lines.clear();
  for (let n = 0; n < count; n++) {
    if (tasks === 'number') lines.begin().add('{"n":').number(n);
    else lines.begin().add(`{"id":"${idOf(n)}"`);
    if (n % 1000 === 0) lines.add(`,"worker":1,"at":${Date.now()},"ms":0.01`);
    lines
      .add(',"task":')
      .number(n)
      .add(',"result":')
      .number(2 * n)
      .finish();
    if (n % 1000 !== 999 && n !== count - 1) continue;
    writeSync(file, lines.records);
    lines.clear();
  }
  writeSync(file, takenText(count, [], 0));
  closeSync(file);
}
