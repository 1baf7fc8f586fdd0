import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import { expect, onTestFinished, test } from 'vitest';
import { findServer } from '../../../../src/addons/cli/server/find-server.js';
import { findNatsServer } from '../../../support/nats/nats-server.mjs';
import { ROOT, type Running, start, temporaryFolder } from '../../../support/programs.js';

const { bin = 'nats-server' } = findNatsServer();

function server(args: string[], env: Record<string, string> = {}): Running {
  const command = ['dist/node/cli/rearguard.js', 'server', ...args];
  const running = start('node', command, ROOT, { NATS_SERVER_BIN: bin, ...env });
  // SIGKILL would leave the nats-server running.
  onTestFinished(async () => {
    running.signal('SIGTERM');
    await running.ended;
  });
  return running;
}

function oldServerIn(folder: string): string {
  const file = join(folder, 'nats-server');
  writeFileSync(file, '#!/bin/sh\necho nats-server: v2.9.10\n', { mode: 0o755 });
  return file;
}

test('starts a server with JetStream for this machine, and leaves nothing behind', async () => {
  const TMPDIR = temporaryFolder();
  const running = server(['--listen', ':0'], { TMPDIR });
  const [servers, port] = await running.until('stdout', /nats:\/\/127\.0\.0\.1:(\d+)/);
  const connection = await connect({ servers, reconnect: false });
  expect(connection.info?.jetstream).toBe(true);
  expect(await server(['--listen', `:${port}`], { TMPDIR }).ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`rearguard server: port ${port} is in use`),
  });
  running.signal('SIGTERM');
  await connection.closed();
  expect((await running.ended).code).toBe(0);
  expect(readdirSync(TMPDIR)).toEqual([]);
});

test('keeps the folder that it was given', async () => {
  const folder = join(temporaryFolder(), 'runs');
  const running = server(['--listen', '0', '--dir', folder]);
  await running.until('stdout', /keeps queues in .*runs\n/);
  running.signal('SIGINT');
  expect((await running.ended).code).toBe(0);
  expect(readdirSync(folder)).toEqual(['jetstream']);
});

test('skips an old server on the PATH, and uses the cached one', () => {
  const home = temporaryFolder();
  oldServerIn(home);
  mkdirSync(join(home, 'rearguard'));
  symlinkSync(bin, join(home, 'rearguard/nats-server'));
  expect(findServer({ PATH: home, XDG_CACHE_HOME: home }).file).toBe(join(home, 'rearguard/nats-server'));
});

test('reports in one line that the specified server is too old', async () => {
  const { code, stderr } = await server([], { NATS_SERVER_BIN: oldServerIn(temporaryFolder()) }).ended;
  expect(stderr).toMatch(
    /^rearguard server: found no nats-server 2\.10\.27 or later \(.* is 2\.9\.10\): choose another executable, .*\n$/,
  );
  expect(code).toBe(1);
});

test('rejects an invalid port', async () => {
  const { code, stderr } = await server(['--listen', ':65536']).ended;
  expect(stderr).toContain('--listen must be :PORT or ADDRESS:PORT, with a port from 0 to 65535: got ":65536"');
  expect(code).toBe(2);
});

test.each(['0.0.0.0:0', '[::]:0', '127.0.0.1.example:0'])('refuses to listen on %s', async (address) => {
  const { code, stderr } = await server(['--listen', address]).ended;
  expect(stderr).toContain('because this server has no authentication');
  expect(code).toBe(2);
});
