import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { UsageError } from '../../../src/addons/command/command-line.js';
import { connectionOptions } from '../../../src/addons/command/host/connection-options.js';
import { HOST_HELP, readArguments } from '../../../src/addons/command/host/host-arguments.js';

const read = (line: string, env: { NATS_PASSWORD?: string } = {}) =>
  readArguments(line.split(' '), (servers, login) => connectionOptions(servers, login, env));

describe('the command of a host', () => {
  it('reads everything that it knows', () => {
    const line =
      '--name census --worker /srv/solve.worker.js --connection nats://a:4222,nats://b:4222 --run r1 --host h1 --size 2 --concurrency 3 --slots 9 --labels gpu,big --recycle 7 --logs capture --board [::]:80 --max-heap 100 --isolation process --setup-data {"a":1} --user u --tls-ca ca.pem --inbox-prefix _INBOX_w';
    expect(read(line, { NATS_PASSWORD: 'p' })).toEqual({
      name: 'census',
      worker: new URL('file:///srv/solve.worker.js'),
      connection: {
        servers: ['nats://a:4222', 'nats://b:4222'],
        user: 'u',
        pass: 'p',
        inboxPrefix: '_INBOX_w',
        tls: { caFile: 'ca.pem' },
      },
      run: 'r1',
      host: 'h1',
      size: 2,
      concurrency: 3,
      slots: 9,
      labels: ['gpu', 'big'],
      recycle: { afterTasks: 7 },
      logs: 'capture',
      board: { address: '::', port: 80 },
      resourceLimits: { maxOldGenerationSizeMb: 100 },
      isolation: 'process',
      setupData: { a: 1 },
    });
  });

  it('needs a name and a worker, and no more', () => {
    expect(read('--name a --worker file:///w.js')).toMatchObject({
      worker: new URL('file:///w.js'),
      connection: { servers: ['nats://127.0.0.1:4222'] },
    });
    expect(() => read('--worker w.js')).toThrow(new UsageError('--name is missing'));
    expect(() => read('--name a')).toThrow(new UsageError('--worker is missing'));
  });

  it('has its help in the documentation', () => {
    const page = readFileSync(new URL('../../../docs/addons/hosts-from-a-shell.md', import.meta.url), 'utf8');
    expect(page).toContain(`\n${HOST_HELP}\n`);
  });

  it.each([
    ['--name a --worker w --size many', '--size must be a whole number from 1: got "many"'],
    ['--name a --worker w --setup-data {', '--setup-data must be JSON: got "{"'],
    ['--name a --worker w --creds /no/such/file', '--creds: ENOENT'],
    ['--name a --worker w --isolation fork', '--isolation must be thread or process: got "fork"'],
    ['--window=5', 'the controller sets --window: give it to rearguard run --nats'],
    ['--name a --worker w --nats=', 'the address of a NATS server is empty'],
    ['--nam a', 'unknown option --nam: did you mean --name?'],
    ['what', "Unexpected argument 'what'"],
  ])('refuses %s', (line, message) => {
    expect(() => read(line)).toThrow(UsageError);
    expect(() => read(line)).toThrow(message);
  });
});
