import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { credsAuthenticator } from '@nats-io/transport-node';
import { createNatsQueue } from 'rearguard/nats';
import { describe, expect, it } from 'vitest';
import { runCommand, startCommand } from '../../../support/command.js';
import { createOperator } from '../../../support/nats/operator.js';
import { natsServer } from '../../../support/nats/server.js';
import { fixture } from '../../../support/pools.js';
import { describeOnPosix } from '../../../support/posix.js';
import { temporaryFolder } from '../../../support/programs.js';

const worker = fileURLToPath(fixture('cli/returns-task.worker.mjs'));
const { config, createUser } = createOperator();
const server = natsServer({ config });
const [first, renewed] = [createUser(), createUser()];

const newFile = (): string => join(temporaryFolder(), 'user.creds');
const createQueue = (creds: string) =>
  runCommand(['queue', 'create', 'created', '--nats', server().url, `--creds=${creds}`]);

/** Starts a consumer. The result adds a task, waits until it is solved, and returns the id of the consumer's user. */
function startConsumer(name: string, file: string): () => Promise<string | undefined> {
  const run = startCommand(['run', worker, '-j', '1', '--queue', name, '--nats', server().url, '--creds', file]);
  const connection = { servers: server().url, authenticator: credsAuthenticator(Buffer.from(first.creds)) };
  let task = 0;
  return async () => {
    await using queue = createNatsQueue({ connection, name });
    await queue.add(++task);
    await run.until('stdout', new RegExp(`^${task}$`, 'm'));
    const response = await fetch(`${server().monitor}/connz?auth=true`);
    const { connections } = (await response.json()) as { connections: { name: string; authorized_user: string }[] };
    return connections.find((one) => one.name.endsWith(`pid ${run.child.pid}`))?.authorized_user;
  };
}

async function restartServer(): Promise<void> {
  await server().stop();
  await server().start();
}

describe('--creds', () => {
  it('accepts a file with Windows line endings and no last line break', async () => {
    const file = newFile();
    writeFileSync(file, first.creds.trim().replaceAll('\n', '\r\n'));
    expect(await createQueue(file)).toMatchObject({ code: 0 });
  });

  it('rejects a damaged file at the start, without showing it', async () => {
    const file = newFile();
    const damagedSeed = first.seed.slice(0, -8);
    writeFileSync(file, first.creds.replace(first.seed, damagedSeed));
    const { code, stderr } = await createQueue(file);
    expect(stderr).toMatch(/^rearguard queue: --creds: .*expected a file with a user's JWT and seed/);
    expect(stderr).not.toContain(damagedSeed);
    expect(code).toBe(2);
  });

  it('does not print credentials that are given in place of their file', async () => {
    const { stderr } = await createQueue(first.creds);
    expect(stderr).toMatch(/^rearguard queue: --creds: E.* open '…\nTry rearguard queue --help\n$/);
  });

  it('logs in with a renewed file, and with the last good one while it is half-written or missing', async () => {
    const file = newFile();
    writeFileSync(file, first.creds);
    const currentUser = startConsumer('renewed', file);
    expect(await currentUser()).toBe(first.id);

    for (const change of [
      () => writeFileSync(file, renewed.creds),
      () => writeFileSync(file, first.creds.slice(0, -50)),
      () => rmSync(file),
    ]) {
      change();
      await restartServer();
      expect(await currentUser()).toBe(renewed.id);
    }
  });

  it('ends the command with the reason if the server refuses a renewed file', async () => {
    const file = newFile();
    writeFileSync(file, first.creds);
    const flags = ['--nats', server().url, '--creds', file];
    await runCommand(['queue', 'add', 'refused', ...flags], '1\n');
    const run = startCommand(['run', worker, '-j', '1', '--queue', 'refused', ...flags]);
    await run.until('stdout', /^1$/m);
    writeFileSync(file, createOperator().createUser().creds);
    await restartServer();
    expect(await run.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('Authorization Violation') });
  });

  it('has a counterpart in code, which outlasts refusals with ignoreAuthErrorAbort', async () => {
    const stranger = createOperator().createUser();
    const logins = [first, stranger, stranger, stranger, stranger];
    const authenticator = (nonce?: string) => credsAuthenticator(Buffer.from((logins.shift() ?? renewed).creds))(nonce);
    const connection = { servers: server().url, authenticator, ignoreAuthErrorAbort: true };
    await using queue = createNatsQueue({ connection, name: 'waiting' });
    await queue.add(1);
    await restartServer();
    await queue.add(2);
    expect(logins).toEqual([]);
  });
});

describeOnPosix('--creds with a named pipe', () => {
  it('reads it once, and uses it for each login', async () => {
    const file = newFile();
    execFileSync('mkfifo', [file]);
    const currentUser = startConsumer('piped', file);
    await writeFile(file, renewed.creds);
    expect(await currentUser()).toBe(renewed.id);
    await restartServer();
    expect(await currentUser()).toBe(renewed.id);
  });
});
