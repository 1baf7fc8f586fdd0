import { chmodSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { beforeEach, expect, it } from 'vitest';
import { job } from '../../../support/journaled.js';
import { describeOnPosix } from '../../../support/posix.js';

const modeOf = (file: string): string => (statSync(file).mode & 0o777).toString(8);

/** Runs a job, and returns the modes of the journal and SQLite's side files, which exist only during the run. */
async function modesDuring({ run }: ReturnType<typeof job>, file: string, task = 'a'): Promise<unknown> {
  const solve = () => ['', '-wal', '-shm'].map((suffix) => modeOf(file + suffix)).join(' ');
  const { results } = await run({ scheduler: [task], id: String, solve });
  return results.at(-1);
}

describeOnPosix('under the umask 022', () => {
  beforeEach(() => {
    const before = process.umask(0o022);
    return () => void process.umask(before);
  });

  it('only the owner can read a new journal and its side files', async () => {
    const fresh = job();
    expect(await modesDuring(fresh, fresh.path)).toBe('600 600 600');
    expect(modeOf(fresh.path)).toBe('600');
  });

  it('only the owner can read a new journal behind a symbolic link', async () => {
    const linked = job();
    const target = `${linked.path}.target`;
    symlinkSync(target, linked.path);
    expect(await modesDuring(linked, target)).toBe('600 600 600');
  });

  it('a resumed journal keeps its mode, and gives it to its side files', async () => {
    const shared = job();
    await modesDuring(shared, shared.path);
    chmodSync(shared.path, 0o640);
    expect(await modesDuring(shared, shared.path, 'b')).toBe('640 640 640');
  });

  it('an empty file that becomes a journal keeps its mode', async () => {
    const prepared = job();
    writeFileSync(prepared.path, '');
    expect(await modesDuring(prepared, prepared.path)).toBe('644 644 644');
  });
});
