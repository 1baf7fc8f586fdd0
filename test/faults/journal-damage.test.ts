import { existsSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { JournalError, readJournal } from 'rearguard/journal';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DISK, type Disk, JournalFile, LineReader } from '../../src/addons/journal/journal-file.js';
import { readOutcomes } from '../../src/addons/journal/known-outcomes.js';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { folder, job, numbered } from '../support/journaled.js';

expectNothingLeftBehind();

const flipped = (bytes: Buffer, bit: number): Buffer => {
  const copy = Buffer.from(bytes);
  copy[bit >> 3] = (copy[bit >> 3] as number) ^ (1 << (bit & 7));
  return copy;
};

/** Returns the warnings from now on. */
function warnings(): string[] {
  const found: string[] = [];
  const listener = ({ message }: Error) => void found.push(message);
  process.on('warning', listener);
  onTestFinished(() => void process.off('warning', listener));
  return found;
}

async function resultsIn(path: string): Promise<unknown[]> {
  const results: unknown[] = [];
  for await (const record of readJournal(path)) results.push(...record.results);
  return results.sort();
}

it('each line ends with the CRC-32 of its bytes, however long it is', async () => {
  const { run, path } = job({
    scheduler: numbered(40),
    solve: (n) => 'ä'.repeat(6 * Number(n)) + '!'.repeat(Number(n) % 8),
  });
  await run();
  for (const line of readFileSync(path, 'utf8').trimEnd().split('\n')) {
    expect(Number.parseInt(JSON.parse(line).crc, 16)).toBe(crc32(line.slice(0, line.lastIndexOf(',"crc":'))));
  }
});

describe('a flipped bit', () => {
  it('is found wherever it is', async () => {
    const { run, path } = job({ scheduler: numbered(2) });
    await run();
    const whole = readFileSync(path);
    // No later line says that the disk had the last one, so it is cut off: see below.
    const lastLines = whole.lastIndexOf('\n', -2);
    const missed: number[] = [];
    for (let bit = 0; bit < 8 * lastLines; bit++) {
      const bytes = flipped(whole, bit);
      const disk: Pick<Disk, 'readSync'> = {
        readSync: (_, into, at, count, from) => bytes.copy(into, at, from, from + count),
      };
      const file = { path, size: bytes.length, lines: () => new LineReader(disk, 0, 0, bytes.length) };
      try {
        Array.from(readOutcomes(file as unknown as JournalFile));
        missed.push(bit);
      } catch (error) {
        if (!String(error).includes('is damaged: line')) missed.push(bit);
      }
    }
    expect(missed).toEqual([]);
  });

  it.each<[string, (text: string) => number, number[]]>([
    ['the first byte', () => 0, []],
    ['the version', (text) => text.indexOf('1'), []],
    ['the first line break', (text) => text.indexOf('\n'), [0]],
    ['a result', (text) => text.indexOf('1!'), [1]],
    ['a checksum', (text) => text.indexOf('"crc"', text.indexOf('1!')) + 9, [1]],
  ])('in %s is an error whose advice leads to the end of the job', async (_, find, again) => {
    const { run, path } = job({ scheduler: numbered(3) });
    await run();
    const damaged = flipped(readFileSync(path), 8 * find(readFileSync(path, 'latin1')));
    writeFileSync(path, damaged);
    const { error, ran } = await run();
    expect([error, ran, readFileSync(path)]).toEqual([expect.any(JournalError), [], damaged]);
    await expect(resultsIn(path)).rejects.toThrow((error as Error).message);
    const line = Number(/line (\d+) is no whole record. Delete that line/.exec(String(error))?.[1]);
    const rest = damaged.toString().split('\n');
    writeFileSync(path, rest.filter((_, at) => at !== line - 1).join('\n'));
    expect(await resultsIn(path)).toHaveLength(3 - again.length);
    expect(String((await run({ id: String })).error)).toContain('was begun with no option id');
    expect(await run()).toMatchObject({ ran: again, error: undefined });
    expect(await resultsIn(path)).toEqual(['0!', '1!', '2!']);
    expect(readFileSync(path, 'utf8')).toMatch(/^{"rearguard":"journal"/);
  });

  it('in each of several lines is one error that names them all', async () => {
    const { run, path } = job({ scheduler: numbered(3), batch: 3 });
    await run();
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll('!', ' '));
    expect(String((await run()).error)).toMatch(/line 2 is no whole record.* Do the same with line \d+, \d+$/);
  });

  it('in the last line costs no task', async () => {
    const { run, path } = job({ scheduler: numbered(3) });
    await run();
    const whole = readFileSync(path);
    writeFileSync(path, flipped(whole, 8 * (whole.length - 30)));
    expect(await run()).toMatchObject({ ran: [], results: [], error: undefined });
  });

  it('in the last line break is told, and a torn line is not', async () => {
    const { run, path } = job({ scheduler: numbered(1) });
    await run();
    const whole = readFileSync(path);
    const warned = warnings();
    for (const cut of [1, 2, 20]) {
      writeFileSync(path, whole.subarray(0, -cut));
      await run();
    }
    expect(warned).toEqual([]);
    writeFileSync(path, flipped(whole, 8 * (whole.length - 1)));
    await run();
    expect(warned).toEqual([expect.stringMatching(/is damaged from line \d+ on/)]);
  });

  it('in the only line that names the job is told when that line is gone', async () => {
    const { run, path } = job({ scheduler: numbered(1), journal: { job: 'May' } });
    await run();
    writeFileSync(path, readFileSync(path, 'utf8').replace(/.*\n/, ''));
    const warned = warnings();
    await run();
    expect(warned).toEqual([expect.stringContaining('it now belongs to [a function, May]')]);
  });
});

describe('in the part that was not synced, all is cut off from', () => {
  const solve = (task: unknown) => String(task).repeat(10_000);
  const garbage = Buffer.from(Array.from({ length: 4096 }, (_, at) => (at * at) % 251));

  it.each<[string, number, Buffer, number]>([
    ['a page of zeros inside a record', 12_288, Buffer.alloc(4096), 1],
    ['a page of zeros over two records', 20_000, Buffer.alloc(4096), 1],
    ['a page of garbage', 12_288, garbage, 1],
    ['a first page of zeros', 0, Buffer.alloc(4096), 0],
  ])('%s, although whole records follow', async (_, at, page, kept) => {
    const { run, path } = job({ scheduler: numbered(5), solve, journal: { syncMs: 1e6, replay: 'results' } });
    await run({ killAfter: 4 });
    const bytes = readFileSync(path);
    page.copy(bytes, at);
    writeFileSync(path, bytes);
    const warned = warnings();
    if (kept > 0) expect(await resultsIn(path)).toEqual([solve(0)]);
    const { ran, results, error } = await run();
    expect([ran, error]).toEqual([[0, 1, 2, 3, 4].slice(kept), undefined]);
    expect(results).toEqual([0, 1, 2, 3, 4].map(solve));
    expect(await resultsIn(path)).toEqual(results);
    expect(warned.at(-1)).toMatch(/is damaged from line \d+ on/);
  });

  it('the beginning, if there are only zeros, but not if a file of others begins with zeros', async () => {
    const { run, path } = job({ scheduler: numbered(2) });
    writeFileSync(path, Buffer.alloc(5000));
    expect(await run()).toMatchObject({ ran: [0, 1], error: undefined });
    for (const rest of ['an image', 'an image\nof a disk']) {
      writeFileSync(path, '\0'.repeat(5000) + rest);
      expect(String((await run()).error)).toContain('is no journal of rearguard');
      expect(statSync(path).size).toBe(5000 + rest.length);
    }
  });
});

describe('a run that has lost its lock', () => {
  it.each([
    ['to another run', (lock: string) => writeFileSync(lock, 'of another run')],
    ['which is gone', (lock: string) => rmSync(lock)],
  ])('%s writes nothing more, delivers nothing more, and leaves the lock alone', async (what, lose) => {
    const { run, path } = job({ scheduler: numbered(5) });
    let before = '';
    const { error, results } = await run({
      solve(task) {
        if (task !== 2) return task;
        lose(`${path}.lock`);
        before = readFileSync(path, 'utf8');
        return task;
      },
    });
    expect(String(error)).toMatch(/^JournalError: this run has lost the lock of the journal /);
    expect(readFileSync(path, 'utf8')).toBe(before);
    expect(await resultsIn(path)).toEqual(results);
    expect(existsSync(`${path}.lock`)).toBe(what === 'to another run');
  });

  it('leaves the file of running tasks to the run that has the lock', async () => {
    const { run, path } = job({ scheduler: numbered(2) });
    await run({
      solve() {
        for (const file of [`${path}.lock`, `${path}.running`]) {
          rmSync(file);
          writeFileSync(file, 'of another run');
        }
      },
    });
    expect(readFileSync(`${path}.running`, 'utf8')).toBe('of another run');
  });

  it('cannot spoil the journal with the write in which it was frozen', async () => {
    const { run, path } = job({ scheduler: numbered(2) });
    await run();
    const frozen = DISK.openSync(path, 'r+');
    const { size } = statSync(path);
    writeFileSync(`${path}.lock`, JSON.stringify({ pid: 1, host: 'elsewhere' }));
    utimesSync(`${path}.lock`, 1, 1);
    expect((await run({ scheduler: numbered(4) })).ran).toEqual([2, 3]);
    DISK.writeSync(frozen, Buffer.from('{"n":2,'), 0, 7, size);
    DISK.closeSync(frozen);
    expect(await resultsIn(path)).toEqual(['0!', '1!', '2!', '3!']);
  });
});

it('a sync that falls due during a slow one follows it', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const syncs: ((error: null) => void)[] = [];
  const path = `${folder()}/job.journal`;
  const lock = { isSeized: false, check() {}, release() {} };
  const disk: Disk = { ...DISK, fdatasync: (_, done) => syncs.push(done) };
  const file = new JournalFile(path, path, disk, { lock, syncMs: 200, failed: () => undefined });
  for (const line of ['a\n', 'b\n']) {
    file.append(line);
    vi.advanceTimersByTime(200);
  }
  syncs[0]?.(null);
  syncs[1]?.(null);
  expect([syncs.length, file.synced]).toEqual([2, 4]);
  file.abandon();
});
