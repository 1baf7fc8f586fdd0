import {
  appendFileSync,
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { AppendedFile, ReplayedFile } from '../../../src/addons/cli/files.js';
import { temporaryFolder } from '../../support/programs.js';

describe('a file that a resumed run appends to', () => {
  /** A first run is killed when the file has `size` bytes. Then somebody adds `added`, and a second run writes `next`. */
  function resumed(size: number, added = '', next: string | Uint8Array = 'three\n'): string {
    const folder = temporaryFolder();
    const [path, note] = [join(folder, 'results'), join(folder, 'note')];
    writeFileSync(path, 'old\n');
    const fd = openSync(path, 'a');
    onTestFinished(() => closeSync(fd));
    const first = new AppendedFile(fd, { path: note, isResumed: false });
    first.write('one\ntwo\n');
    const left = readFileSync(note);
    first.close();
    writeFileSync(note, left);
    truncateSync(path, size);
    appendFileSync(path, added);
    const second = new AppendedFile(fd, { path: note, isResumed: true });
    second.write(next);
    second.close();
    expect(readdirSync(folder)).toEqual(['results']);
    return readFileSync(path, 'utf8');
  }

  it('drops a partially written record, wherever it was truncated', () => {
    for (let size = 4; size < 12; size++) expect(resumed(size)).toBe('old\nthree\n');
    expect(resumed(12)).toBe('old\none\ntwo\nthree\n');
  });

  it('preserves data from other writers, and starts a new line after it', () => {
    expect(resumed(4, 'own')).toBe('old\nown\nthree\n');
    expect(resumed(6, '!\n')).toBe('old\non!\nthree\n');
    expect(resumed(12, 'on')).toBe('old\none\ntwo\non\nthree\n');
  });

  it('also starts a new line for a result that is bytes', () => {
    expect(resumed(4, 'a', Buffer.from('b\n'))).toBe('old\na\nb\n');
  });
});

describe('the --output file', () => {
  const WHOLE = 'one\ntwo\n';

  function opened(old: string) {
    const path = join(temporaryFolder(), 'results');
    writeFileSync(path, old);
    const messages: string[] = [];
    const file = new ReplayedFile(path, (message) => messages.push(message));
    onTestFinished(() => file.close());
    file.write('one\n');
    return { path, file, messages };
  }

  it.each<readonly [string, number]>([
    ...Array.from({ length: WHOLE.length + 1 }, (_, size) => [WHOLE.slice(0, size), 0] as const),
    ['one\ntoo\n', 1],
    ['two\n', 1],
    [`${WHOLE}more`, 1],
  ])('contains each record once if its initial content was %j', (old, messageCount) => {
    const { path, file, messages } = opened(old);
    file.write(Buffer.from('two\n'));
    file.finish();
    expect({ text: readFileSync(path, 'utf8'), messageCount: messages.length }).toEqual({ text: WHOLE, messageCount });
  });

  it('loses nothing in a run that ends early', () => {
    expect(readFileSync(opened(WHOLE).path, 'utf8')).toBe(WHOLE);
  });

  it('is reported as missing if it is deleted during the run', () => {
    const { path, file } = opened('');
    rmSync(path);
    expect(() => file.finish()).toThrow('was changed during the run');
  });
});
