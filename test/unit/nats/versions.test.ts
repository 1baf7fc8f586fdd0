import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openNatsPool, serveWorkers } from 'rearguard/nats';
import { inlineNats } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { workerVersion } from '../../../src/addons/nats/host/worker-version.js';
import { chores, pass, passUntil, resultsOf, warnings, withFleet } from '../../support/fleet/fleet.js';

const tasks = chores(20, { ms: 100 });

function workerWith(rate: string): URL {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-version-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'tax.mjs'), "import { rate } from './rate.mjs';\nexport default (net) => net * rate;");
  writeFileSync(join(folder, 'rate.mjs'), `import './tax.mjs';\nexport const rate = ${rate}`);
  return pathToFileURL(join(folder, 'tax.mjs'));
}

it('a version is the code with its imports, wherever it is and however its lines end', () => {
  const versions = ['7\n', '7\r\n', '9\n'].map((rate) => workerVersion({ kind: 'url', url: workerWith(rate) }));
  expect(versions[0]).toMatch(/^[\da-f]{12}$/);
  expect(versions.map((each) => each === versions[0])).toEqual([true, true, false]);
});

it('a host whose file changes says so when a worker reads it', async () => {
  const warned = warnings();
  const where = { connection: inlineNats(), name: 'tax' };
  const worker = workerWith('7');
  const host = serveWorkers({ ...where, worker, size: 1, recycle: { afterTasks: 2 } });
  const pool = openNatsPool(where);
  expect(await pool.run(1)).toBe(7);
  writeFileSync(new URL('rate.mjs', worker), 'export const rate = 9');
  expect([await pool.run(1), await pool.run(1)]).toEqual([7, 9]);
  await pool.close();
  await host.close();
  expect(`${warned}`).toContain('has changed under this host');
  expect(`${warned}`).toContain('mixes results of different worker files');
});

it('warns once of each further version, and names the host in each outcome', () =>
  withFleet(async (fleet) => {
    const warned = warnings();
    for (const version of ['1', '2', '2']) fleet.host({ version });
    const outcomes = lastValueFrom(
      fleet
        .open()
        .outcomes([...tasks, { name: 'bad', fails: 1 }])
        .pipe(toArray()),
    );
    await pass(5_000);
    for (const { task, host } of await outcomes) expect(host).toBe(fleet.executionsOf(task.name)[0]?.host);
    expect(warned).toHaveLength(1);
    expect(`${warned}`).toContain('host h1 has the version 2, and hosts before it had 1');
  }));

it('a run that insists on a version waits for it', () =>
  withFleet(async (fleet) => {
    const warned = warnings();
    fleet.host({ version: '1' });
    fleet.host();
    const run = fleet.run(tasks, { version: '2' });
    await pass(1_000);
    fleet.host({ version: '2' });
    expect(await resultsOf(run)).toHaveLength(20);
    expect(new Set(fleet.executions.map(({ host }) => host))).toEqual(new Set(['h2']));
    expect(`${warned}`).toMatch(/h0 gets no tasks.*version 1.*h1 gets no tasks.*version unknown/);
  }));

it('a resumed run remembers its versions, and the hosts of what it inherits', () =>
  withFleet(async (fleet) => {
    const warned = warnings();
    const mixed = [{ name: 'good', ms: 500 }, { name: 'bad', ms: 500, fails: 1 }, ...tasks];
    fleet.host({ version: '1', size: 2 });
    const first = fleet.run(mixed);
    await pass(200);
    first.kill();
    await pass(1_000);
    fleet.killHost('h0');
    fleet.host({ version: '2' });
    const strict = fleet.run(mixed, { version: '2' });
    await passUntil('it has ended', () => strict.ending);
    expect(`${strict.ending}`).toContain('served by workers of the version 1');
    const failedOn: unknown[] = [];
    const results = await resultsOf(
      fleet.run(mixed, {
        processResult: (result, _, host) => `${result} on ${host}`,
        deadLetters: ({ history }) => failedOn.push(history[0]?.host),
      }),
    );
    expect(results).toEqual(expect.arrayContaining(['good on h0', '19 on h1']));
    expect(failedOn).toEqual(['h0']);
    expect(`${warned}`).toContain('host h1 has the version 2, and hosts before it had 1');
  }));

it('a host that can get no task of a run does not count for its version', () =>
  withFleet(async (fleet) => {
    const warned = warnings();
    fleet.host({ version: '1', labels: ['gpu'] });
    fleet.host({ version: '2' });
    fleet.host({ version: '3', labels: ['gpu'], isBatch: true });
    expect(await resultsOf(fleet.run(tasks, { on: 'gpu' }))).toHaveLength(20);
    expect(`${warned}`).not.toContain('mixes');
  }));

it.each([undefined, { ids: true }])('a duplicate names the host that ran its task, with shared: %o', (shared) =>
  withFleet(async (fleet) => {
    fleet.host();
    const one = fleet.open({ shared });
    const outcomes = [one, shared ? fleet.open({ shared }) : one].map((pool) =>
      lastValueFrom(pool.outcomes([{ name: 'twin', ms: 1_000 }], { id: ({ name }) => name })),
    );
    await pass(5_000);
    expect(await Promise.all(outcomes)).toMatchObject([{ host: 'h0' }, { host: 'h0' }]);
    expect(fleet.executions).toHaveLength(1);
  }),
);

it('another job that is refused leaves no version in the run', () =>
  withFleet(async (fleet) => {
    warnings();
    for (const version of ['1', '2']) fleet.host({ version });
    const first = fleet.run(tasks, { version: '1' });
    await pass(580);
    first.kill();
    const other = fleet.run(chores(20, { name: 'other' }));
    await passUntil('it has ended', () => other.ending);
    expect([...first.results, ...(await resultsOf(fleet.run(tasks, { version: '1' })))]).toHaveLength(20);
  }));
