import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { openPool, workerPool } from 'rearguard';
import { fileJournal, JournalError, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, take, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { journalOn } from '../../src/addons/journal/file-journal.js';
import { finish } from '../../src/addons/journal/format/checksum.js';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { type Damage, FragileDisk } from '../support/fragile-disk.js';
import { folder, job, numbered } from '../support/journaled.js';

expectNothingLeftBehind();

const scheduler = numbered(40);
const all = scheduler(0) as number[];
const ranIn = (run: { ran: unknown[] }) => new Set(run.ran);

describe('after a power loss', () => {
  const damages: Damage[] = ['missing', 'zeros', 'partly there'];

  it.each(damages)(
    "with syncMs: 'always' no result that was delivered is missing, what was not synced being %s",
    async (damage) => {
      const disk = new FragileDisk();
      const { run, path } = job({ scheduler, disk, journal: { syncMs: 'always' } });
      const delivered: unknown[] = [];
      let onDisk: Uint8Array = new Uint8Array();
      const first = run({
        processResult(result, task) {
          delivered.push(task);
          if (delivered.length === 20) onDisk = disk.afterPowerLoss(path, damage);
          return result;
        },
      });
      await first;
      writeFileSync(path, onDisk);
      const second = await run();
      expect(second.error).toBeUndefined();
      expect(all.filter((task) => ranIn(second).has(task) && delivered.slice(0, 20).includes(task))).toEqual([]);
      expect((await readJournal(path).summary()).done).toBe(40);
    },
  );

  it.each(damages)('only tasks whose outcome was not synced are executed again, it being %s', async (damage) => {
    const disk = new FragileDisk();
    const { run, path } = job({ scheduler, disk, journal: { syncMs: 1e6 } });
    await run({ scheduler: numbered(10) });
    // The disk has the first ten, because the end of a run waits for it.
    let onDisk: Uint8Array = new Uint8Array();
    await run({
      processResult(result, task) {
        if (task === 30) onDisk = disk.afterPowerLoss(path, damage);
        return result;
      },
    });
    writeFileSync(path, onDisk);
    const { ran, error } = await run();
    expect(error).toBeUndefined();
    expect(ran).toEqual(all.slice(10));
    const { done, tornBytes } = await readJournal(path).summary();
    expect(done).toBe(40);
    expect(tornBytes > 0).toBe(damage !== 'missing');
  });
});

it('a full disk ends the run, loses nothing, and leaves a journal that goes on', async () => {
  const disk = new FragileDisk();
  const { run, path } = job({ scheduler, disk });
  disk.capacity = 1_000;
  const first = await run();
  expect(first.error).toBeInstanceOf(JournalError);
  expect(String(first.error)).toMatch(/cannot be written: ENOSPC/);
  expect(readFileSync(path, 'utf8')).toMatch(/\n$/);
  const { done } = await readJournal(path).summary();
  expect(first.results).toHaveLength(done);
  disk.capacity = Number.POSITIVE_INFINITY;
  const second = await run();
  expect(second.ran).toEqual(all.slice(done));
});

it('a last line that was torn anywhere is cut off', async () => {
  const { run, path } = job({ scheduler: numbered(3) });
  await run();
  const whole = readFileSync(path);
  const start = whole.indexOf('{"n":2');
  const end = whole.indexOf('\n', start);
  for (let size = start; size <= end; size += 7) {
    writeFileSync(path, whole);
    truncateSync(path, size);
    const { ran, error } = await run();
    expect([ran, error]).toEqual([[2], undefined]);
    expect((await readJournal(path).summary()).tornBytes).toBe(size - start);
  }
});

it('a first line that was torn is written again', async () => {
  const { run, path } = job({ scheduler: numbered(3) });
  for (const size of [0, 1, 20, 60]) {
    writeFileSync(
      path,
      '{"rearguard":"journal","version":1,"name":"","tasks":"number","at":1797937768815,"crc":"0"}'.slice(0, size),
    );
    expect((await run()).error).toBeUndefined();
    expect((await readJournal(path).summary()).done).toBe(3);
    truncateSync(path, 0);
  }
});

it.each([
  ['half of it is gone', (line: string) => line.slice(0, 20)],
  ['it is too long', (line: string) => line.replace('"result"', '"result" ')],
  ['it is empty', () => ''],
])('a line in the middle that is broken is refused with its number: %s', async (_, broken) => {
  const { run, path } = job({ scheduler: numbered(5) });
  await run();
  const lines = readFileSync(path, 'utf8').split('\n');
  // In a slow run, records of what the consumer has taken stand between the outcomes.
  const place = lines.findIndex((line) => line.startsWith('{"n":2,'));
  const problem = `line ${place + 1} is no whole record`;
  lines[place] = broken(lines[place] as string);
  writeFileSync(path, lines.join('\n'));
  expect(String((await run()).error)).toMatch(new RegExp(`^JournalError: the journal .* is damaged: ${problem}`));
  await expect(readJournal(path).summary()).rejects.toThrow(problem);
  writeFileSync(path, lines.filter((_, at) => at !== place).join('\n'));
  expect(await run()).toMatchObject({ ran: [2], error: undefined });
});

it('after a line was deleted, its task and its child tasks are executed again, and nothing else is lost', async () => {
  const path = join(folder(), 'job.journal');
  const tasks = ['a', 'b', 'c', 'd'];
  let ran: string[] = [];
  const run = (count: number): Promise<string[]> => {
    ran = [];
    const worker = inlineWorker((task: string, { enqueue }) => {
      ran.push(task);
      for (const child of task.length === 1 ? ['1', '2'] : []) enqueue(task + child);
      return task;
    });
    const options = { scheduler: tasks, size: 1, id: String, journal: fileJournal(path) };
    return lastValueFrom(workerPool({ ...options, worker }).pipe(take(count), toArray()));
  };
  // Each run ends with a record of what its consumer has taken, and leaves results behind.
  const taken = [...(await run(2)), ...(await run(2)), ...(await run(3)), ...(await run(2))];
  const whole = readFileSync(path, 'utf8').split('\n');
  const deletions = whole.flatMap((line, at) => (/^{"(id|child)/.test(line) ? [at] : []));
  expect(deletions.length).toBeGreaterThanOrEqual(taken.length);
  for (const at of deletions) {
    const { task } = JSON.parse(whole[at] as string) as { task: string };
    writeFileSync(path, whole.filter((_, line) => line !== at).join('\n'));
    const rest = await run(100);
    const done = whole
      .filter((line) => /"task":/.test(line))
      .map((line) => (JSON.parse(line) as { task: string }).task);
    expect(ran.filter((each) => done.includes(each) && !each.startsWith(task))).toEqual([]);
    expect(ran).toContain(task);
    expect([...new Set([...taken, ...rest])].sort()).toEqual(tasks.flatMap((each) => [each, `${each}1`, `${each}2`]));
    expect([await run(100), ran]).toEqual([[], []]);
  }
});

describe('a file that is no journal for this job is left as it is:', () => {
  it.each([
    ['another format', 'a,b,c\n1,2,3\n', 'is no journal of rearguard'],
    ['one line without a line break', 'my only copy', 'is no journal of rearguard'],
    [
      'another version',
      finish('{"rearguard":"journal","version":2'),
      'has format 2, and this version of rearguard reads 1',
    ],
  ])('%s', async (_, text, message) => {
    const { run, path } = job({ scheduler });
    writeFileSync(path, text);
    const { error, ran } = await run();
    expect(error).toBeInstanceOf(JournalError);
    expect(String(error)).toContain(message);
    expect(ran).toEqual([]);
    expect(readFileSync(path, 'utf8')).toBe(text);
    expect(existsSync(`${path}.lock`)).toBe(false);
  });

  it.each([
    ['another job', { journal: { job: 'other' } }, 'of [a function], not of [a function, other]'],
    ['another identity', { id: String }, 'was begun with no option id and cannot go on with it'],
  ])('%s', async (_, options, message) => {
    const { run, path } = job({ scheduler: numbered(2) });
    await run();
    const before = readFileSync(path, 'utf8');
    expect(String((await run(options)).error)).toContain(message);
    expect(readFileSync(path, 'utf8').startsWith(before)).toBe(true);
  });
});

it('a file that is read and is no journal is an error that asks for one', async () => {
  const path = join(folder(), 'orders.ndjson');
  writeFileSync(path, '{"order":1}\n');
  const advice = 'is no journal of rearguard: give the file that a run has written as its journal';
  await expect(readJournal(path).summary()).rejects.toThrow(advice);
});

describe('a path that cannot be a journal is an error that says what to do:', () => {
  it.each<[string, string, (path: string) => void, string]>([
    ['a folder that does not exist', 'no/such.journal', () => undefined, 'make the folder '],
    ['a folder', 'here', (path) => mkdirSync(path), 'because it is a folder or a device: give the path of a file'],
    ['a device', 'full', (path) => symlinkSync('/dev/full', path), 'because it is a folder or a device'],
    ['a link to itself', 'loop', (path) => symlinkSync(path, path), 'cannot be found: ELOOP'],
  ])('%s', async (_, name, prepare, message) => {
    const path = join(folder(), name);
    prepare(path);
    const journal = fileJournal(path);
    const pool$ = workerPool({ scheduler, worker: inlineWorker((task: number) => task), journal });
    for (const work of [lastValueFrom(pool$), journal.compact()]) {
      const error = await work.then(String, (error: Error) => error);
      expect(error).toBeInstanceOf(JournalError);
      expect(String(error)).toContain(path);
      expect(String(error)).toContain(message);
    }
  });
});

it('a symbolic link is followed, also to a file that does not exist yet, and both names have one lock', async () => {
  const home = folder();
  const [file, link] = [join(home, 'file'), join(home, 'link')];
  symlinkSync('file', link);
  const pool = openPool(
    inlineWorker((task: number) => task),
    { size: 1 },
  );
  const first = lastValueFrom(pool.solve(scheduler, { journal: fileJournal(link) }).pipe(toArray()));
  const second = lastValueFrom(pool.solve(scheduler, { journal: fileJournal(file) }));
  await expect(second).rejects.toThrow('is in use by this process');
  expect(await first).toHaveLength(40);
  await fileJournal(link).compact();
  expect(lstatSync(link).isSymbolicLink()).toBe(true);
  expect((await readJournal(file).summary()).done).toBe(40);
  await pool.close();
});

describe('a journal that is written anew', () => {
  const failing = (task: string | number) => {
    if (task === 3) throw new Error('no');
    return task;
  };

  it('keeps who may read it', async () => {
    const { run, path } = job({ scheduler, solve: failing });
    await run();
    chmodSync(path, 0o640);
    await fileJournal(path).compact();
    expect(statSync(path).mode & 0o777).toBe(0o640);
    expect((await run({ journal: { retryFailed: true } })).ran).toEqual([3]);
    expect(statSync(path).mode & 0o777).toBe(0o640);
  });

  it('stays as it was if the disk is full, and nothing else is left', async () => {
    const disk = new FragileDisk();
    const { run, path } = job({ scheduler, disk, solve: failing });
    await run();
    const before = readFileSync(path, 'utf8');
    disk.capacity = 1_000;
    const { error } = await run({ journal: { retryFailed: true } });
    const refused = await journalOn(disk, path)
      .compact()
      .catch((error: Error) => error);
    for (const each of [error, refused]) {
      expect(each).toBeInstanceOf(JournalError);
      expect(String(each)).toMatch(/cannot be written anew: ENOSPC/);
    }
    expect(readFileSync(path, 'utf8')).toBe(before);
    expect(readdirSync(dirname(path))).toEqual([basename(path)]);
  });

  it('is not made if there is none, and is left alone if it is empty', async () => {
    const path = join(folder(), 'job.journal');
    await expect(fileJournal(path).compact()).rejects.toThrow(`there is no journal ${path}`);
    expect(existsSync(path)).toBe(false);
    writeFileSync(path, '');
    await fileJournal(path).compact();
    expect(readFileSync(path, 'utf8')).toBe('');
  });
});

describe('one run at a time', () => {
  it('a second run in the same process is refused, and the first one goes on', async () => {
    const path = join(folder(), 'job.journal');
    const journal = fileJournal(path);
    const pool = openPool(
      inlineWorker((task: number) => task),
      { size: 1 },
    );
    const first = lastValueFrom(pool.solve(scheduler, { journal }).pipe(toArray()));
    await expect(lastValueFrom(pool.solve(scheduler, { journal }))).rejects.toThrow(
      `${path} is in use by this process`,
    );
    expect(await first).toHaveLength(40);
    await expect(journal.compact()).resolves.toBeUndefined();
    await pool.close();
  });

  it('a process that lives is respected, and a dead one is not', async () => {
    const { run, path } = job({ scheduler: numbered(2) });
    const me = readFileSync('/proc/1/stat', 'utf8').split(' ');
    const host = spawnSync('hostname', { encoding: 'utf8' }).stdout.trim();
    const began = me[21] as string;
    const ids = `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${readlinkSync('/proc/self/ns/pid')}`;
    writeFileSync(`${path}.lock`, JSON.stringify({ pid: 1, began, host, ids }));
    expect(String((await run()).error)).toContain(`is in use by process 1 on ${host}`);
    // Another process has the same id now.
    writeFileSync(`${path}.lock`, JSON.stringify({ pid: 1, began: '1', host, ids }));
    expect((await run()).error).toBeUndefined();
    expect(existsSync(`${path}.lock`)).toBe(false);
  });

  it.each([
    ['on another machine', 'elsewhere'],
    // Its ids mean other processes than ours.
    ['in another container with the same host name', hostname()],
  ])('a process %s is respected until it has been silent for 30 s', async (_, host) => {
    const { run, path } = job({ scheduler: numbered(2) });
    writeFileSync(`${path}.lock`, JSON.stringify({ pid: 1, began: '1', host, ids: 'others' }));
    expect(String((await run()).error)).toMatch(/is in use by process 1 on .*: .* try again in \d+ s, or delete /);
    const before = new Date(Date.now() - 31_000);
    utimesSync(`${path}.lock`, before, before);
    expect((await run()).error).toBeUndefined();
  });
});
