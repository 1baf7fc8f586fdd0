import { expect, it } from 'vitest';
import { connectionOptions } from '../../../src/addons/cli/connection-options.js';
import { UsageError } from '../../../src/addons/cli/flags.js';
import { type QueueAddress, readRunArguments } from '../../../src/addons/cli/run-arguments.js';

function read(flags: string) {
  const { queue } = readRunArguments(`w.js --queue q ${flags}`.split(' ')) as { queue: QueueAddress };
  return connectionOptions(queue.servers, queue.login, { NATS_PASSWORD: 'p' });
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
