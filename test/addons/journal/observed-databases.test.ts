// An incremental job leaves the locks of a database alone, and notices when the database changes.
import { spawnSync } from 'node:child_process';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { allRunAgain, incrementalProject, workerOf } from '../../support/incremental-project.js';

const SQLITE = "import { DatabaseSync } from 'node:sqlite';";

/** A program that prints whether it gets the write lock of the database in its argument. */
const RIVAL = `try {
  new (require('node:sqlite').DatabaseSync)(process.argv[1]).exec('BEGIN IMMEDIATE');
  console.log('got the lock');
} catch (error) {
  console.log(error.message);
}`;
const LOCKED = 'database is locked\n';

const askRival = (path: string): string =>
  spawnSync(process.execPath, ['-e', RIVAL, path], { encoding: 'utf8' }).stdout;

function execute(path: string, sql: string): void {
  using database = new DatabaseSync(path);
  database.exec(sql);
}

describe('another process never gets the write lock of a database, in two runs,', () => {
  it.each([
    ['names it', 'shop.db', 'thread', '() => 1'],
    ['looks at it', 'shop', 'thread', "() => fs.existsSync(at('shop'))"],
    ['resolves its path', 'shop.data', 'thread', "() => import.meta.resolve('./shop.data')"],
    ['reads it in a process', 'shop.json', 'process', '(task) => read(task.path).length'],
  ] as const)('if the main thread holds it, and the worker %s', async (use, name, isolation, solver) => {
    const { build, at } = incrementalProject({ 'worker.mjs': workerOf(solver) });
    using database = new DatabaseSync(at(name));
    database.exec('CREATE TABLE orders (id); BEGIN IMMEDIATE; INSERT INTO orders VALUES (1)');
    const tasks = [/names|reads/.test(use) ? { path: at(name) } : {}];
    const nights = [];
    for (const _ of [1, 2]) nights.push([(await build(tasks, { isolation })).length, askRival(at(name))]);
    expect(nights).toEqual([
      [1, LOCKED],
      [0, LOCKED],
    ]);
  });

  it.each([
    ['only names it', 'thread', ''],
    ['has read it before', 'thread', 'read(name);'],
    ['has read it before', 'process', 'read(name);'],
    ['keeps a descriptor of it', 'process', 'lock(name); fs.openSync(at(name));'],
  ] as const)('if a worker holds it that %s, in a %s', async (_, isolation, use) => {
    const head = `${SQLITE}
      import { execFileSync } from 'node:child_process';
      let database;
      function lock(name) {
        database ??= new DatabaseSync(at(name));
        if (!database.isTransaction) database.exec('CREATE TABLE IF NOT EXISTS orders (id); BEGIN IMMEDIATE');
      }`;
    const solver = `([name]) => {
      if (!database) { ${use} }
      lock(name);
      return String(execFileSync(process.execPath, ['-e', ${JSON.stringify(RIVAL)}, at(name)]));
    }`;
    const { build, at } = incrementalProject({ 'worker.mjs': workerOf(solver, head), shop: '' });
    for (const night of ['mon', 'tue']) {
      const tasks = [1, 2].map((order) => [at('shop'), night, order]);
      expect(await build(tasks, { isolation })).toEqual([LOCKED, LOCKED]);
    }
  });
});

describe('a database that a task names', () => {
  const COUNT = "database.prepare('SELECT count(*) AS n FROM orders').get().n";

  it.each(['DELETE', 'WAL'])('runs that task again after a change, in the mode %s', async (mode) => {
    const solver = `(path) => { using database = new DatabaseSync(path, { readOnly: true }); return ${COUNT}; }`;
    const { build, at } = incrementalProject({ 'worker.mjs': workerOf(solver, SQLITE) });
    const tasks = [at('leeds.db'), at('york.db')];
    for (const path of tasks) execute(path, `PRAGMA journal_mode = ${mode}; CREATE TABLE orders (id)`);
    expect([await build(tasks), await build(tasks)]).toEqual([[0, 0], []]);
    // While this connection is open, a change in the mode WAL is only in the log.
    using york = new DatabaseSync(at('york.db'));
    for (const count of [1, 2]) {
      york.exec('INSERT INTO orders VALUES (1)');
      expect([await build(tasks), await build(tasks)]).toEqual([[count], []]);
    }
  });

  it('runs that task again if it has changed while the task ran', async () => {
    const solver = `(path) => {
      using database = new DatabaseSync(path);
      const count = ${COUNT};
      if (count === 0) database.exec('INSERT INTO orders VALUES (1)');
      return count;
    }`;
    const { build, at } = incrementalProject({ 'worker.mjs': workerOf(solver, SQLITE) });
    execute(at('shop.db'), 'CREATE TABLE orders (id)');
    const night = () => build([at('shop.db')]);
    expect([await night(), await night(), await night()]).toEqual([[0], [1], []]);
  });
});

it('names the database of the job in its warning, if a worker looks at it', async () => {
  const { build, at, takeWarnings } = incrementalProject({
    'worker.mjs': workerOf("() => fs.existsSync(at('shop.db'))"),
  });
  execute(at('shop.db'), 'CREATE TABLE orders (id)');
  await build([1, 2]);
  execute(at('shop.db'), 'INSERT INTO orders VALUES (1)');
  expect(await build([1, 2])).toEqual([true, true]);
  expect(takeWarnings()).toEqual([allRunAgain('the worker has read shop.db, which has changed')]);
});
