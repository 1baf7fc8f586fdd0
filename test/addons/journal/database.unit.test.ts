import Module from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { resolveSqlite } from '../../../src/addons/journal/database.js';

test('the error for a SQLite package that cannot be resolved keeps its cause', () => {
  const cause = new Error('invalid package.json');
  const load = Module.createRequire(import.meta.url);
  vi.spyOn(load, 'resolve').mockImplementation(() => {
    throw cause;
  });
  const createRequire = vi.spyOn(Module, 'createRequire').mockReturnValue(load);
  onTestFinished(() => createRequire.mockRestore());
  expect(resolveSqlite).toThrow(expect.objectContaining({ message: expect.stringContaining('npm install'), cause }));
});
