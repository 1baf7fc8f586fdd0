import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { closestName } from '../../platform/node/closest-name.js';

/** The command line is wrong. */
export class UsageError extends Error {}

type Flags = NonNullable<ParseArgsConfig['options']>;

/** What was given for each option. */
export type Given<F extends Flags> = {
  readonly [K in keyof F]?: (F[K]['type'] extends 'boolean' ? boolean : string) | undefined;
};

/**
 * Separates options from other arguments.
 *
 * @throws UsageError: an option is unknown, or lacks its value.
 */
export function parseCommandLine<F extends Flags>(
  args: readonly string[],
  options: F,
  allowPositionals: boolean,
): { readonly given: Given<F>; readonly others: readonly string[] } {
  const config = { args: [...args], options, allowPositionals };
  for (const token of parseArgs({ ...config, allowPositionals: true, strict: false, tokens: true }).tokens) {
    if (token.kind !== 'option' || token.name in options) continue;
    const near = token.name.length > 1 ? closestName(token.name, Object.keys(options)) : undefined;
    throw new UsageError(`unknown option ${token.rawName}${near === undefined ? '' : `: did you mean --${near}?`}`);
  }
  try {
    const { values, positionals } = parseArgs(config);
    return { given: values as Given<F>, others: positionals };
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

/** A whole number from `from`, or undefined if the option was not given. */
export function wholeNumber(option: string, text: string | undefined, from = 0): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= from && Number.isSafeInteger(Number(text))) return Number(text);
  const range = from > 0 ? ` from ${from}` : '';
  throw new UsageError(`--${option} must be a whole number${range}: got ${JSON.stringify(text)}`);
}

/** One of the words, or undefined if the option was not given. */
export function oneOf<W extends string>(option: string, given: string | undefined, words: readonly W[]): W | undefined {
  if (given === undefined) return undefined;
  const word = words.find((each) => each === given);
  if (word) return word;
  const list = words.length > 2 ? `one of ${words.join(', ')}` : words.join(' or ');
  throw new UsageError(`--${option} must be ${list}: got ${JSON.stringify(given)}`);
}

/** A path or a `file:` URL as a URL. */
export const fileUrl = (file: string): URL => (file.startsWith('file:') ? new URL(file) : pathToFileURL(file));

/** The version of this package. */
export function packageVersion(): string {
  const { version } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')) as {
    version: string;
  };
  return version;
}

/** Milliseconds in each unit of time. */
export const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** `10s`, `1.5m`. A number without a unit is in seconds, as in `timeout` and `sleep`. */
export function duration(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const [, amount, unit = 's'] = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(text) ?? [];
  const ms = Number(amount) * (UNITS[unit] as number);
  if (ms > 0) return ms;
  throw new UsageError(`--${option} must be a time above 0, such as 500ms, 10s or 5m: got ${JSON.stringify(text)}`);
}

/** `--window 100`, `--window 100,50ms`. */
export function windowOf(text: string | undefined): { size: number; withinMs: number | undefined } | undefined {
  if (text === undefined) return undefined;
  const [size, time] = text.split(/,(.*)/);
  return { size: wholeNumber('window', size, 1) as number, withinMs: duration('window', time) };
}

/** Where a server listens. */
export interface ListenAddress {
  readonly address: string;
  readonly port: number;
}

/** `:8080`, `8080`, `0.0.0.0:8080`, `[::]:8080`. Without an address, only this machine can connect. */
export function listenAddress(option: string, text: string | undefined): ListenAddress | undefined {
  if (text === undefined) return undefined;
  const [, v6, name, port] = /^(?:(?:\[([^\]]+)\]|([\w.-]+))?:)?(\d+)$/.exec(text) ?? [];
  if (Number(port) <= 65_535) return { address: v6 ?? name ?? '127.0.0.1', port: Number(port) };
  throw new UsageError(
    `--${option} must be :PORT or ADDRESS:PORT, with a port from 0 to 65535: got ${JSON.stringify(text)}`,
  );
}
