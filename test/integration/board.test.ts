import { once } from 'node:events';
import { get } from 'node:http';
import { OptionError, openPool, type PoolStatus } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { BehaviorSubject } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BoardHistory } from '../../src/addons/monitor/board/board-history.js';
import { serveBoard } from '../../src/addons/monitor/board/serve-board.js';
import { hostMember, WITH_HOSTS } from '../support/host-status.js';

const fixed = (more: Partial<PoolStatus> = {}) => ({ status$: new BehaviorSubject({ ...WITH_HOSTS, ...more }) });

async function served(watched: Parameters<typeof serveBoard>[0], name?: string) {
  const board = await serveBoard(watched, { port: 0, name });
  onTestFinished(board.close);
  return { ...board, read: async (path = '') => (await fetch(board.url + path)).text() };
}

describe('the metrics', () => {
  it('leave out hosts that are gone', async () => {
    const { read } = await served(fixed());
    expect((await read('metrics?a=b')).split('\n')).toEqual(
      expect.arrayContaining([
        '# TYPE rearguard_redeliveries_total counter',
        'rearguard_redeliveries_total 3',
        'rearguard_oldest_task_seconds 3',
        'rearguard_hosts{state="busy"} 2',
        'rearguard_workers{state="idle"} 2',
        'rearguard_slots 4',
      ]),
    );
  });

  it.each([
    [{}, 10],
    [{ total: 1_000, pulled: 0, done: 0 }, 0],
    [{ total: 1_000 }, 910],
    [{ total: 1_000, phase: 'failed' }, 0],
  ] as const)('have, with %o, a lag of %i', async (more, lag) => {
    const { read } = await served(fixed(more), 'a"\\\n');
    expect(await read('metrics')).toContain(`\nrearguard_lag_tasks{pool="a\\"\\\\\\n"} ${lag}\n`);
  });
});

describe('the page', () => {
  it('shows names and labels as text, and of many hosts those with the oldest tasks', async () => {
    const workers = Array.from({ length: 150 }, (_, id) => hostMember(id, 'busy', `<u>${id}.`));
    const page = await (await served(fixed({ workers }), '<u>')).read();
    expect(page).toContain('100 of 150');
    expect(page).toContain('near &#60;u&#62;50.');
    expect(page).not.toMatch(/<u>|;49\./);
  });

  it('shows the beginning of the latest dead letters, as text', async () => {
    const pool = openPool(
      inlineWorker((task: string) => Promise.reject(new Error(task))),
      { size: 1 },
    );
    const { read } = await served(pool);
    for (let i = 0; i < 25; i++) await pool.run(`<u>${i}.${'x'.repeat(1_000)}`).catch(() => undefined);
    await pool.close();
    const page = await read();
    expect(page).toContain('20 of 25: the latest');
    expect(page).toContain('&#60;u&#62;24.x');
    expect(page).not.toMatch(/<u>|;4\.x|x{201}/);
  });

  it('has rates of the last minute, which fall to 0 when nothing happens or a new run begins', () => {
    const history = new BoardHistory();
    for (let second = 0; second < 100; second++) history.sample({ ...WITH_HOSTS, done: second * 7 }, second * 1_000);
    expect([history.rate(), history.rate(1), history.rates]).toEqual([7, 0, Array(60).fill(7)]);
    history.sample({ ...WITH_HOSTS, done: 0 }, 100_000);
    expect(history.rates.at(-1)).toBe(0);
  });
});

describe('the server', () => {
  it('is for this machine, and can only be read', async () => {
    const { url } = await served(fixed());
    const codeFor = async (host: string) =>
      (await once(get(url, { headers: { host } }), 'response'))[0].resume().statusCode;
    expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/$/);
    expect(await Promise.all(['localhost:1', '[::1]:1', 'site.example'].map(codeFor))).toEqual([200, 200, 403]);
    expect((await fetch(url, { method: 'POST' })).status).toBe(405);
    expect((await fetch(`${url}other`)).status).toBe(404);
  });

  it('says that its port is in use, and frees it on close', async () => {
    const { url, read, close } = await served(fixed());
    const port = Number(new URL(url).port);
    await read();
    await expect(serveBoard(fixed(), { port })).rejects.toThrow(
      `cannot listen on 127.0.0.1:${port}: the port is in use`,
    );
    await close();
    await expect(read()).rejects.toThrow();
  });

  it.each([
    [{}, { port: 0 }],
    [fixed(), undefined],
    [fixed(), { port: 65_536 }],
    [fixed(), { port: 0, address: '' }],
  ])('refuses wrong arguments (%#)', async (watched, options) => {
    await expect(serveBoard(watched as never, options as never)).rejects.toThrow(OptionError);
  });
});
