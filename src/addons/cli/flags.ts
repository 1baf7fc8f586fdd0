import { parseArgs } from 'node:util';
import { closestName } from '../../platform/node/closest-name.js';
import { type FlagParser, UsageError } from './command-line.js';

/** A command-line flag: its parser and its help text. */
export interface Flag<V> {
  /** Undefined if it takes no value. */
  readonly read: FlagParser<V> | undefined;
  /** The placeholder for its value in the help, such as `FILE`. */
  readonly value: string;
  /** Undefined if the flag is not listed separately. A trailing default in parentheses is right-aligned. */
  readonly help: string | undefined;
  /** The single-character alias. */
  readonly short?: string;
}

/** A flag for each field of `G`. */
export type Flags<G> = { readonly [K in keyof G]-?: Flag<G[K]> };

/** The value of each flag that was given. */
export type FlagValues<F> = { readonly [K in keyof F]?: (F[K] extends Flag<infer V> ? V : never) | undefined };

export const flag = <V>(read: FlagParser<V>, value = '', help?: string): Flag<V> => ({ read, value, help });

/** A flag without a value. */
export const toggle = (help?: string): Flag<boolean> => ({ read: undefined, value: '', help });

const LINE_LENGTH = 79;

/** Returns the lines of the help for these flags. The descriptions begin after `indent` characters. */
export function helpOf(definitions: Readonly<Record<string, Flag<unknown>>>, indent = 20): string {
  const lines = Object.entries(definitions).flatMap(([name, { value, help, short }]) => {
    if (help === undefined) return [];
    const [text, fallback] = help.split(/ (?=\(default[: ])/);
    const line = `  ${short ? `-${short}, ` : ''}--${name} ${value} `.padEnd(indent) + text;
    return fallback ? line.padEnd(LINE_LENGTH - fallback.length) + fallback : line;
  });
  return lines.join('\n');
}

/**
 * Separates flags from positional arguments. Values are parsed and validated on first access, so a command can first
 * handle `--help` or report a flag that does not apply.
 *
 * @throws UsageError: a flag is unknown, or lacks its value.
 */
export function parseCommandLine<F extends Readonly<Record<string, Flag<unknown>>>>(
  args: readonly string[],
  definitions: F,
  allowPositionals: boolean,
): { readonly flags: FlagValues<F>; readonly others: readonly string[] } {
  const options: Record<string, { type: 'string' | 'boolean'; short?: string }> = {};
  for (const [name, { read, short = name === 'help' ? 'h' : undefined }] of Object.entries(definitions))
    options[name] = { type: read ? 'string' : 'boolean', ...(short && { short }) };
  const config = { args: [...args], options, allowPositionals };
  for (const token of parseArgs({ ...config, allowPositionals: true, strict: false, tokens: true }).tokens) {
    if (token.kind !== 'option' || token.name in options) continue;
    const closest = token.name.length > 1 ? closestName(token.name, Object.keys(options)) : undefined;
    throw new UsageError(
      `unknown option ${token.rawName}${closest === undefined ? '' : `: did you mean --${closest}?`}`,
    );
  }
  try {
    const { values, positionals } = parseArgs(config);
    for (const [name, text] of Object.entries(values)) {
      const read = definitions[name]?.read;
      if (read) Object.defineProperty(values, name, { get: () => read(text as string, name) });
    }
    return { flags: values as FlagValues<F>, others: positionals };
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}
