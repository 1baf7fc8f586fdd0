// The recipe that loads a CSV file, with the one import changed that its page names.
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { newProject, ROOT, start } from '../../support/programs.js';
import { postgreSql } from './brokers.js';

const RECIPES = join(ROOT, 'examples/recipes');
const SAMPLE = readFileSync(join(RECIPES, 'orders.csv'), 'utf8');

async function newDatabase() {
  const server = await postgreSql.start();
  const url = postgreSql.url(server.port);
  const client = new Client(url);
  onTestFinished(() => client.end().finally(server.close));
  await client.connect();

  const home = newProject(RECIPES);
  for (const from of ['node_modules/rxjs', 'node_modules/papaparse', 'test/compat/node_modules/pg']) {
    symlinkSync(join(ROOT, from), join(home, from.replace('test/compat/', '')), 'junction');
  }
  const program = join(home, 'csv-to-database.ts');
  writeFileSync(program, readFileSync(program, 'utf8').replace('./orders-sqlite.ts', './orders-postgresql.ts'));
  const text = 'SELECT id, customer, date::text, cents::int FROM orders ORDER BY id COLLATE "C"';
  return {
    client,
    rows: async () => (await client.query({ text, rowMode: 'array' })).rows,
    /** Starts the program on a named pipe, so that it waits for its rows. */
    async loadFromPipe() {
      execFileSync('mkfifo', [join(home, 'pipe.csv')]);
      const running = start('node', [program, 'pipe.csv', url], home);
      return { running, pipe: await open(join(home, 'pipe.csv'), 'w') };
    },
    load(content: string) {
      writeFileSync(join(home, 'orders.csv'), content);
      return start('node', [program, 'orders.csv', url], home);
    },
  };
}

const manyLines = (count: number) => Array.from({ length: count }, (_, id) => `B${id},x,2026-01-31,1\n`).join('');

it('keeps the first row of each id, reports the others, and updates the rows in a later run', async () => {
  const { load, rows } = await newDatabase();
  const again = '007,again,2026-01-31,1\n';
  expect(await load(SAMPLE + again + manyLines(1_000) + again).ended).toEqual({
    code: 1,
    stdout: 'loaded 1002 orders\n',
    stderr: 'orders.csv: line 5: id "007" is a duplicate\norders.csv: line 1006: id "007" is a duplicate\n',
  });
  expect((await rows()).slice(0, 2)).toEqual([
    ['007', 'Lovelace, Ada', '2026-01-31', 1250],
    ['A-2', "Zoë O'Brien\nAccounts", '2026-02-01', 199_900],
  ]);

  expect(await load(SAMPLE.replace('12.50', '13')).ended).toEqual({ code: 0, stdout: 'loaded 2 orders\n', stderr: '' });
  expect((await rows())[0]).toEqual(['007', 'Lovelace, Ada', '2026-01-31', 1300]);
});

it('after a kill, a rerun leaves each row there once', async () => {
  const { client, load, rows } = await newDatabase();
  await load(SAMPLE).ended;
  // An uncommitted row with the same id makes the third batch wait.
  await client.query(`BEGIN; INSERT INTO orders (id) VALUES ('B2500')`);
  const killed = load(SAMPLE + manyLines(3_500));
  await expect.poll(async () => (await client.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount).toBe(1);
  await killed.kill('SIGKILL');
  await client.query('ROLLBACK');
  expect((await rows()).length).toBeLessThan(3_502);

  expect(await load(SAMPLE + manyLines(3_500)).ended).toEqual({ code: 0, stdout: 'loaded 3502 orders\n', stderr: '' });
  expect(await rows()).toHaveLength(3_502);
});

const DROP_OTHERS = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`;

/** The program's own messages, and no stack. */
const STOPPED = /^(the database connection is lost: .+\n)*\w+\.csv: stopped: .*connection.*\n(the database .+\n)*$/i;

it('stops with a message if the connection drops between two queries', async () => {
  const { client, loadFromPipe, rows } = await newDatabase();
  const { running, pipe } = await loadFromPipe();
  await client.query(DROP_OTHERS);
  await running.until('stderr', /the database connection is lost: terminating connection/);
  await pipe.writeFile(SAMPLE);
  await pipe.close();
  expect(await running.ended).toEqual({ code: 1, stdout: '', stderr: expect.stringMatching(STOPPED) });
  expect(await rows()).toEqual([]);
});

it('stops with a message if the connection drops during a query, and keeps the earlier batches', async () => {
  const { client, load, rows } = await newDatabase();
  await load(SAMPLE).ended;
  await client.query(`BEGIN; INSERT INTO orders (id) VALUES ('B2500')`);
  const running = load(SAMPLE + manyLines(3_500));
  await expect.poll(async () => (await client.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount).toBe(1);
  await client.query(DROP_OTHERS);
  expect(await running.ended).toEqual({ code: 1, stdout: '', stderr: expect.stringMatching(STOPPED) });
  await client.query('ROLLBACK');
  expect(await rows()).toHaveLength(2_000);
});
