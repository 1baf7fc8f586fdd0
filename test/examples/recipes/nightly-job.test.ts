// The recipe of the nightly job, as a program and as a line for cron, through good and bad nights.
import { once } from 'node:events';
import { chmodSync, cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, onTestFinished, test } from 'vitest';
import { withCommand } from '../../support/command.js';
import { newProject, ROOT, type Running, start, temporaryFolder } from '../../support/programs.js';

const RECIPES = join(ROOT, 'examples/recipes');

/** Maps each id to a house number, which the geocoder returns as the latitude. */
type Customers = Record<string, number>;

const customers = (count: number, houseOf = (at: number) => at): Customers =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`c${at}`, houseOf(at)]));
const fileOf = (rows: Customers): string =>
  Object.entries(rows)
    .map(([id, house]) => `${JSON.stringify({ id, address: `${house} Mill Lane & Co` })}\n`)
    .join('');

async function startGeocoder() {
  const geocoder = { url: '', asked: 0, answers: (_count: number): boolean => true };
  const server = createServer((request, response) => {
    const address = new URL(request.url as string, geocoder.url).searchParams.get('address') as string;
    response.statusCode = geocoder.answers(++geocoder.asked) ? 200 : 503;
    response.end(JSON.stringify({ latitude: Number.parseInt(address, 10), longitude: 0 }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  geocoder.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/search`;
  return geocoder;
}

/** Returns a home folder with the project `shop`, as the line for cron expects it. */
function newHome(): string {
  const home = temporaryFolder();
  const modules = join(home, 'shop/node_modules');
  cpSync(RECIPES, join(home, 'shop/recipes'), { recursive: true });
  writeFileSync(join(home, 'shop/package.json'), '{ "type": "module" }');
  mkdirSync(join(modules, '.bin'), { recursive: true });
  symlinkSync(ROOT, join(modules, 'rearguard'));
  const command = join(modules, '.bin/rearguard');
  writeFileSync(command, '#!/bin/sh\nexec node ../node_modules/rearguard/dist/node/cli/rearguard.js "$@"\n');
  chmodSync(command, 0o755);
  return home;
}

const CRON_COMMAND = readFileSync(join(RECIPES, 'nightly.cron'), 'utf8').replace('0 3 * * * ', '');

const PROGRAM = 'cd ~/shop/recipes && node sync-table.ts';
const GOOD_ROWS = 'cd ~/shop/recipes && node sync-good-rows.ts';
const SCRIPT = 'cd ~/shop/recipes && sh nightly.sh';

/** Sets up a project and its geocoder. `night` runs `line` on a file, and `last` returns that run's shell. */
async function newShop(line: string) {
  const home = newHome();
  const geocoder = await startGeocoder();
  const env = { HOME: home, GEOCODER_URL: geocoder.url };
  let running: Running;

  async function night(text: string, answers: typeof geocoder.answers = () => true, command = line) {
    writeFileSync(join(home, 'shop/recipes/customers.ndjson'), text);
    Object.assign(geocoder, { asked: 0, answers });
    running = start('sh', ['-c', command], home, env, { detached: true });
    const { code } = await running.ended;
    using db = new DatabaseSync(join(home, 'shop/recipes/shop.db'), { timeout: 5_000 });
    const rows = db.prepare('SELECT id, latitude FROM places').all();
    return { code, asked: geocoder.asked, table: Object.fromEntries(rows.map(Object.values)) };
  }
  return { night, env, last: () => running };
}

describe.each([
  { form: 'the program', line: PROGRAM, shortOutage: 1 },
  { form: 'the program that loads the good rows', line: GOOD_ROWS, shortOutage: 1 },
  { form: 'the script', line: SCRIPT, shortOutage: 3 },
])('$form', ({ line, shortOutage }) => {
  test('keeps the table in step on good nights, and leaves it alone on bad ones', async () => {
    const { night, env, last } = await newShop(line);

    const first = customers(60);
    expect(await night(fileOf(first)), 'the first night').toEqual({ code: 0, asked: 60, table: first });

    const { c7: _removed, ...edited } = { ...first, c1: 101, new: 5 } as Customers;
    expect(await night(fileOf(edited)), 'edits').toEqual({ code: 0, asked: 2, table: edited });
    const fromWindows = `\uFEFF${fileOf(edited).replaceAll('\n', '\r\n')}`;
    expect(await night(fromWindows), 'no change').toEqual({ code: 0, asked: 0, table: edited });

    const mended = { ...edited, c2: 102, c3: 103 };
    expect(await night(fileOf(mended), () => false), 'an outage').toMatchObject({ code: shortOutage, table: edited });
    expect(await night(fileOf(mended)), 'after the outage').toEqual({ code: 0, asked: 2, table: mended });

    const half = Object.fromEntries(Object.entries(mended).slice(0, 30));
    for (const cut of [fileOf(half), fileOf(mended).slice(0, -10)]) {
      expect(await night(cut), 'a cut file').toEqual({ code: 1, asked: 0, table: mended });
    }
    expect(await night(fileOf(mended)), 'after the cuts').toEqual({ code: 0, asked: 0, table: mended });

    const moved = customers(60, (at) => 1_000 + at);
    const killsAtForty = (count: number): boolean => {
      // The negative pid addresses the shell's process group, which has the job too.
      if (count === 40) process.kill(-(last().child.pid as number), 'SIGKILL');
      return true;
    };
    const killed = await night(fileOf(moved), killsAtForty);
    expect([killed.code === 0, killed.table], 'a kill').toEqual([false, mended]);
    const resumed = await night(fileOf(moved));
    expect(resumed, 'after the kill').toMatchObject({ code: 0, table: moved });
    expect(resumed.asked).toBeLessThan(60);

    const few = customers(5, (at) => 1_000 + at);
    const allowing = `${line} --allow-shrink`;
    expect(await night(fileOf(few), undefined, allowing), 'a real loss').toEqual({ code: 0, asked: 0, table: few });

    const address = env.GEOCODER_URL;
    env.GEOCODER_URL = '';
    expect(await night(fileOf(few)), 'no address').toMatchObject({ asked: 0, table: few });
    expect(await last().ended).not.toMatchObject({ code: 0 });
    expect((await last().ended).stderr).toContain('GEOCODER_URL');
    env.GEOCODER_URL = `${address}/v2`;
    expect(await night(fileOf(few)), 'a new address').toEqual({ code: 0, asked: 5, table: few });
  });
});

test('with outcomes, a bad row keeps its old value, the rest is loaded, and the exit code is 1', async () => {
  const { night, last } = await newShop(GOOD_ROWS);
  await night(fileOf({ bad: 1, edited: 2, removed: 3 }));

  // The geocoder finds no place for these.
  const file = fileOf({ bad: Number.NaN, edited: 20, badAndNew: Number.NaN, added: 4 });
  const table = { bad: 1, edited: 20, added: 4 };
  expect(await night(file)).toEqual({ code: 1, asked: 4, table });
  expect((await last().ended).stderr).toMatch(/^bad: .*no place/m);
  expect(await night(file), 'the next night').toEqual({ code: 1, asked: 2, table });

  const mended = { ...table, bad: 10 };
  expect(await night(fileOf(mended))).toEqual({ code: 0, asked: 1, table: mended });
});

test('with outcomes, nothing is loaded if over a third of the rows fail', async () => {
  const { night } = await newShop(GOOD_ROWS);
  const table = customers(20);
  await night(fileOf(table));
  const mostlyBad = customers(20, (at) => (at < 11 ? Number.NaN : 100));
  expect(await night(fileOf(mostlyBad))).toEqual({ code: 1, asked: 20, table });
});

test('the line for cron prints nothing on a good night, and the reason on a bad one', async () => {
  const { night, last } = await newShop(CRON_COMMAND);
  const table = { a: 1, b: 2 };
  expect(await night(fileOf(table))).toEqual({ code: 0, asked: 2, table });
  expect(await last().ended).toEqual({ code: 0, stdout: '', stderr: '' });

  expect(await night(fileOf({ a: 10, b: Number.NaN }))).toEqual({ code: 1, asked: 2, table });
  expect((await last().ended).stdout).toMatch(/^Exit code 3: .*no place for customer b/);
});

test('the program has fewer than 40 lines', () => {
  expect(readFileSync(join(RECIPES, 'sync-table.ts'), 'utf8').split('\n').length).toBeLessThan(40);
});

test('the runs of incremental.sh say what their comments do', async () => {
  const home = newProject(join(ROOT, 'examples/cli'));
  const comments = readFileSync(join(home, 'incremental.sh'), 'utf8').match(/(?<=# ).*/g) as string[];
  const { code, stderr } = await start('sh', ['incremental.sh'], home, { PATH: withCommand().PATH as string }).ended;
  expect([code, stderr]).toEqual([0, comments.map((comment) => `rearguard run: ${comment}\n`).join('')]);
  expect(readFileSync(join(home, 'taxed.ndjson'), 'utf8').trimEnd().split('\n')).toHaveLength(3);
});
