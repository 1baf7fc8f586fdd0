import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { UsageError } from '../../../../src/addons/cli/flags.js';
import { connectionOptions } from '../../../../src/addons/cli/nats/connection.js';
import { type NatsAddress, RUN_HELP, readRunArguments } from '../../../../src/addons/cli/run/run-arguments.js';

describe('the arguments of rearguard run', () => {
  const read = (line: string) => readRunArguments(line.split(' '));

  it('become options of the pool', () => {
    const line =
      '/w.js a b --ordered --size 2 --concurrency-per-worker 3 --isolation process --recycle 4 --retry 5 --timeout 1.5m --rate 20/m --key user.id --progress never --dead d --outcomes';
    expect(read(line)).toMatchObject({
      worker: new URL('file:///w.js'),
      files: ['a', 'b'],
      outcomes: true,
      key: 'user.id',
      dead: 'd',
      progress: 'never',
      options: {
        ordered: true,
        size: 2,
        concurrencyPerWorker: 3,
        isolation: 'process',
        recycle: { maxTasks: 4 },
        retry: 5,
        timeout: 90_000,
        rate: { limit: 20, interval: 60_000 },
      },
    });
  });

  it('combine --retry and --retry-delay into one option', () => {
    expect(read('w --retry 3 --retry-delay 2s')?.options.retry).toEqual({ count: 3, delay: 2_000 });
  });

  it.each(['w', 'w --nats n --queue q', 'w --nats n --serve s'])('choose processes by default: %s', (line) => {
    expect(read(line)?.options.isolation).toBe('process');
  });

  it.each(['w', 'w --nats n --queue q', 'w --nats n --serve s'])('set the timeouts of the hooks: %s', (line) => {
    const { options } = read(`${line} --start-timeout 2m --stop-timeout 20`) ?? {};
    expect(options).toMatchObject({ startTimeout: 120_000, stopTimeout: 20_000 });
  });

  it('set the capacity of the queue', () => {
    expect(read('w --queue-capacity 5')?.options.queueCapacity).toBe(5);
  });

  it('say how to read the files', () => {
    const format = { format: 'tsv', encoding: 'windows-1252', delimiter: ';', 'skip-lines': 2 };
    expect(read('w --format tsv --encoding Latin1 --delimiter ; --skip-lines 2')).toMatchObject(format);
    expect(read('w --lines --encoding UTF8 --skip-lines 0')).toMatchObject({ lines: true, encoding: 'utf-8' });
  });

  it.each(['tab', '\\t', '\t'])('accept %j as the delimiter tab', (text) => {
    expect(read(`w --delimiter ${text}`)?.delimiter).toBe('\t');
  });

  it('can consist of only a worker', () => {
    expect(read('file:///w.js')).toMatchObject({ files: ['-'], journal: undefined });
  });

  it.each([
    ['500ms', 500],
    ['10s', 10_000],
    ['10', 10_000],
    ['0.5', 500],
    ['2h', 7_200_000],
  ])('accept a duration such as %s', (text, timeout) => {
    expect(read(`w --timeout ${text}`)?.options.timeout).toBe(timeout);
  });

  it.each([
    ['--size 2', 'WORKER is missing: the file that solves the tasks'],
    ['w --oredred', 'unknown option --oredred: did you mean --ordered?'],
    ['w --what', 'unknown option --what'],
    ['w -s', 'unknown option -s'],
    ['w --size', "Option '-j, --size <value>' argument missing"],
    ['w --size 0', '--size must be a positive integer: got "0"'],
    ['w --timeout 5d', '--timeout must be a positive duration, such as 500ms, 10s or 5m: got "5d"'],
    ['w --timeout 0', '--timeout must be a positive duration, such as 500ms, 10s or 5m: got "0"'],
    ['w --rate 5', '--rate must be a number per s, m or h, such as 100/s: got "5"'],
    ['w --rate 0/s', '--rate must be a number per s, m or h, such as 100/s: got "0/s"'],
    ['w --isolation fork', '--isolation must be thread or process: got "fork"'],
    ['w --progress on', '--progress must be one of auto, always, never: got "on"'],
    ['w --lines --id a', '--id cannot be used with --lines'],
    ['w --lines --key a', '--key cannot be used with --lines'],
    ['w --lines --priority a', '--priority cannot be used with --lines'],
    ['w --lines --unnamed-columns', '--unnamed-columns cannot be used with --lines'],
    ['w --format xml', '--format must be one of ndjson, csv, tsv, json: got "xml"'],
    ['w --encoding ansi', '--encoding must be an encoding, such as windows-1252 or utf-16le: got "ansi"'],
    ['w --lines --no-quotes', '--no-quotes cannot be used with --lines'],
    ['w --skip-lines 1.5', '--skip-lines must be a non-negative integer: got "1.5"'],
    ...['', '"', '\n'].map((text) => [
      `w --delimiter=${text}`,
      `--delimiter must be tab, or the text between two fields, such as ';': got ${JSON.stringify(text)}`,
    ]),
    ['w --lines --format csv', '--format cannot be used with --lines'],
    ['w --lines --delimiter ;', '--delimiter cannot be used with --lines'],
    ...['format csv', 'encoding utf-8', 'delimiter ;', 'no-quotes', 'skip-lines 0'].map((flag) => [
      `w --nats a --queue q --${flag}`,
      `--${flag.split(' ')[0]} cannot be used with --queue: pass it to rearguard queue add`,
    ]),
    ['w --nats n', '--nats needs --queue or --serve'],
    ['w --serve s', '--serve needs --nats'],
    [
      'w tasks --nats a --serve s',
      '--queue and --serve take no FILE: their tasks come from rearguard queue add or remote()',
    ],
    [
      'w --nats a --serve s --retry 2',
      '--retry cannot be used with --serve, which accepts --size, --concurrency-per-worker, --isolation, --recycle, --spread, --timeout, --start-timeout, --stop-timeout, --rate, --progress, --worker-data, --status-port, --status-host',
    ],
    ['w --queue q', '--queue needs --nats'],
    ['w --until-empty', '--until-empty needs --queue'],
    [
      'w tasks --nats a --queue q',
      '--queue and --serve take no FILE: their tasks come from rearguard queue add or remote()',
    ],
    ...[
      'dead f',
      'journal j',
      'resume',
      'incremental',
      'retry-failed',
      'skip-changed',
      'job v1',
      'force',
      'output o',
      'id n',
      'duplicate-ids skip',
    ].map((flag) => [
      `w --nats a --queue q --${flag}`,
      `--${flag.split(' ')[0]} cannot be used with --queue, which stores its own tasks and failures`,
    ]),
    ['w --retry-delay 1s', '--retry-delay needs --retry'],
    ['w --include-tasks', '--include-tasks needs --report'],
    ['w --status-host ::', '--status-host needs --status-port'],
    ['w --status-port 65536', '--status-port must be from 0 to 65535: got "65536"'],
    ['w --resume', '--resume needs --journal'],
    ['w --job v1', '--job needs --journal'],
    ['w --incremental', '--incremental needs --journal'],
    ['w --journal j --incremental --skip-changed', '--incremental cannot be used with --skip-changed'],
    ['w --max-failures-in-a-row 0', '--max-failures-in-a-row must be a positive integer: got "0"'],
    ['w --journal j --resume --allow-shrink', '--allow-shrink needs --incremental'],
    ['w --only-new', '--only-new needs --journal'],
    ['w --journal j --output o --only-new', '--only-new cannot be used with --output, which gets all results'],
    ['w --skip-changed', '--skip-changed needs --journal'],
  ])('are rejected: %s', (line, message) => {
    expect(() => read(line)).toThrow(new UsageError(message));
  });

  it('are the same in the documentation and the help text', () => {
    const page = readFileSync(new URL('../../../../docs/guides/cli.md', import.meta.url), 'utf8');
    const [, shown] = /^<!-- help: rearguard run -->\n```text\n([\s\S]*?)^```$/m.exec(page) ?? [];
    expect(shown).toBe(`${RUN_HELP}\n`);
  });

  it('are all in the help', () => {
    const named = [...RUN_HELP.matchAll(/(?:^ {2}|\()--([\w-]+)/gm)].map(([, name]) => name);
    for (const name of named) expect(() => read(`w --${name}`)).not.toThrow('unknown option');
    expect(read('--help')).toBeUndefined();
    expect(read('--size 0 --help')).toBeUndefined();
  });
});

describe('connection options', () => {
  function read(flags: string) {
    const { queue } = readRunArguments(`w.js --queue q ${flags}`.split(' ')) as { queue: NatsAddress };
    vi.stubEnv('NATS_PASSWORD', 'p');
    onTestFinished(() => void vi.unstubAllEnvs());
    return connectionOptions(queue.servers, queue.login);
  }

  it('converts the connection flags to options of the NATS client', () => {
    expect(read('--nats nats://a:4222,nats://b:4222 --user u --tls-ca ca.pem --inbox-prefix _INBOX_w')).toEqual({
      servers: ['nats://a:4222', 'nats://b:4222'],
      user: 'u',
      pass: 'p',
      inboxPrefix: '_INBOX_w',
      tls: { caFile: 'ca.pem' },
    });
  });

  it.each([
    ['--nats a --creds /no/such/file', '--creds: ENOENT'],
    ['--nats=', 'the address of a NATS server is empty'],
  ])('rejects %s', (flags, message) => {
    expect(() => read(flags)).toThrow(UsageError);
    expect(() => read(flags)).toThrow(message);
  });
});
