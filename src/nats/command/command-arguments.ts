import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from '@nats-io/transport-node';
import { credsAuthenticator } from '#nats-client';
import {
  fileUrl,
  type Given,
  oneOf,
  parseCommandLine,
  UsageError,
  wholeNumber,
  windowOf,
} from '../../runtime/node/command-line.js';
import type { ServeWorkersOptions } from '../options/nats-options.js';

const OPTIONS = {
  name: { type: 'string' },
  worker: { type: 'string' },
  connection: { type: 'string', default: 'nats://127.0.0.1:4222' },
  run: { type: 'string' },
  host: { type: 'string' },
  size: { type: 'string' },
  concurrency: { type: 'string' },
  window: { type: 'string' },
  slots: { type: 'string' },
  'max-heap': { type: 'string' },
  isolation: { type: 'string' },
  'setup-data': { type: 'string' },
  creds: { type: 'string' },
  user: { type: 'string' },
  'tls-ca': { type: 'string' },
  'tls-cert': { type: 'string' },
  'tls-key': { type: 'string' },
  'inbox-prefix': { type: 'string' },
  version: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const;

type Option = keyof typeof OPTIONS;

/**
 * Converts the command line into options. `--help` and `--version` were answered before.
 *
 * @throws UsageError: an argument is missing, unknown or wrong.
 */
export function readArguments(
  args: readonly string[],
  env: { readonly NATS_PASSWORD?: string | undefined },
): ServeWorkersOptions {
  const { given } = parseCommandLine(args, OPTIONS, false);
  const text = textOf(given);
  const required = (option: 'name' | 'worker'): string => {
    const value = text(option);
    if (value === undefined) throw new UsageError(`--${option} is missing`);
    return value;
  };
  const number = (option: Option): number | undefined => wholeNumber(option, text(option));
  const heap = number('max-heap');
  return {
    name: required('name'),
    worker: fileUrl(required('worker')),
    connection: connectionOf(text, env),
    run: text('run'),
    host: text('host'),
    size: number('size'),
    concurrency: number('concurrency'),
    ...(text('window') && { window: windowOf(text('window')) }),
    slots: number('slots'),
    resourceLimits: heap === undefined ? undefined : { maxOldGenerationSizeMb: heap },
    isolation: oneOf('isolation', text('isolation'), ['thread', 'process']),
    setupData: parseSetupData(text('setup-data')),
  };
}

const textOf =
  (given: Given<typeof OPTIONS>) =>
  (option: Option): string | undefined =>
    given[option] as string | undefined;

function parseSetupData(text: string | undefined): unknown {
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text);
  } catch {
    throw new UsageError(`--setup-data must be JSON: got ${JSON.stringify(text)}`);
  }
}

function connectionOf(
  text: (option: Option) => string | undefined,
  { NATS_PASSWORD: pass }: { readonly NATS_PASSWORD?: string | undefined },
): ConnectionOptions {
  const [creds, user, inboxPrefix] = [text('creds'), text('user'), text('inbox-prefix')];
  const [caFile, certFile, keyFile] = [text('tls-ca'), text('tls-cert'), text('tls-key')];
  const tls = { ...(caFile && { caFile }), ...(certFile && { certFile }), ...(keyFile && { keyFile }) };
  return {
    servers: (text('connection') ?? '').split(',').map((server) => server.trim()),
    ...(creds && { authenticator: credsAuthenticator(readOptionFile('creds', creds)) }),
    ...(user && { user, pass: pass ?? '' }),
    ...(inboxPrefix && { inboxPrefix }),
    ...(Object.keys(tls).length > 0 && { tls }),
  };
}

function readOptionFile(option: string, file: string): Uint8Array {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new UsageError(`--${option}: ${error instanceof Error ? error.message : file}`);
  }
}
