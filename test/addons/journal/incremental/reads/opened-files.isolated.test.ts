// Which files the journal opens to hash them. Closing one drops the locks that the process has on it.
import fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { itOnPosix } from '../../../../support/posix.js';
import { temporaryFolder } from '../../../../support/programs.js';

const opened: unknown[] = [];
const { openSync } = fs;
fs.openSync = (path, ...rest) => {
  opened.push(path);
  return openSync(path, ...rest);
};
// The module takes the functions of node:fs when it is loaded.
vi.resetModules();
const { fingerprintOf } = await import('../../../../../src/addons/journal/incremental/reads/fingerprint.js');
fs.openSync = openSync;

function fileOf(name: string, size: number): string {
  const path = join(temporaryFolder(), name);
  fs.writeFileSync(path, Buffer.alloc(size));
  return path;
}

function opens(path: string, aspect: Parameters<typeof fingerprintOf>[1]): boolean {
  opened.length = 0;
  fingerprintOf(path, aspect);
  return opened.length > 0;
}

describe.each(['content', 'module'] as const)('for the aspect %s, the journal', (aspect) => {
  it.each([
    ['shop.db', 4096],
    ['shop', 512],
    ['site.tar', 10_240],
    ['shop.json.db', 512],
    ['yarn.lock', 512],
    ['shop.lock', 7],
    ['my-yarn.lock', 7],
    ['yarn-lock', 7],
    ['shop.mdb-lock', 8272],
    ['lock.mdb', 8272],
    ['shop.db-shm', 7],
    ['shop.duckdb.wal', 7],
    ['server.pid', 7],
    ['LOCK', 0],
    ['empty.json', 0],
  ])('does not open %s of %i bytes', (name, size) => {
    expect(opens(fileOf(name, size), aspect)).toBe(false);
  });

  it.each([
    ['data.bin', 511],
    ['data.bin', 513],
    ['yarn.lock', 7],
    ['package-lock.json', 512],
    ['clock', 7],
    ['worker.mts', 512],
    ['addon.node', 4096],
    ['rows.csv', 1024],
    ['PHOTO.JPG', 512],
  ])('opens %s of %i bytes', (name, size) => {
    expect(opens(fileOf(name, size), aspect)).toBe(true);
  });

  itOnPosix.each([
    ['shop.json', 'shop.db', 4096, false],
    ['current', 'shop.lock', 7, false],
    ['shop.lock', 'current', 7, false],
    ['latest.json', '2027.json', 512, true],
  ])('judges a link %s to %s by both names', (name, target, size, isOpened) => {
    const link = join(temporaryFolder(), name);
    fs.symlinkSync(fileOf(target, size), link);
    expect(opens(link, aspect)).toBe(isOpened);
  });
});

it('opens no file that a worker has not opened itself', () => {
  expect(opens(fileOf('page.md', 7), 'status')).toBe(false);
});

it.each(['shop.db', 'shop.lock'])('gives an empty %s the hash of empty content', (name) => {
  expect(fingerprintOf(fileOf(name, 0), 'content').hash).toBe('47DEQpj8HBSa+/TImW+5JC');
});

it.each(['', '?'])('keeps a stored hash of a database with the stamp STATE%s, until its state changes', (doubt) => {
  const path = fileOf('shop.db', 512);
  fs.writeFileSync(`${path}-wal`, 'a row');
  const stored = { hash: 'the hash in format 6', stamp: fingerprintOf(path, 'status').hash + doubt };
  expect(fingerprintOf(path, 'content', stored)).toEqual(stored);
  fs.appendFileSync(`${path}-wal`, 'another row');
  expect(fingerprintOf(path, 'content', stored).hash).not.toBe(stored.hash);
});
