import { posix } from 'node:path';
import { UsageError } from '../command-line.js';
import { type RawText, rawBytes } from './raw-text.js';

const withoutExtension = (path: string): string => path.replace(/\.[^/.]*$/, '');
const baseName = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** What each placeholder makes of a line, as in GNU parallel. */
const PARTS: Readonly<Record<string, (line: string) => string>> = {
  '{}': (line) => line,
  '{.}': withoutExtension,
  '{/}': baseName,
  '{//}': posix.dirname,
  '{/.}': (line) => withoutExtension(baseName(line)),
};
const PLACEHOLDER = /\{(?:\.|\/[/.]?)?\}/g;
const SHELL = '/bin/sh';

/** Returns the function that makes the program and its arguments for a line. @throws UsageError */
export function templateOf(words: readonly string[], isScript: boolean): (line: RawText) => string[] {
  const [fixed, open] = isScript ? shellWords(words.join(' ')) : [[], withPlaceholder(words)];
  const fill = (line: string, encode = (word: string): string => word): string[] => [
    ...fixed.map(encode),
    ...open.map((word) => encode(word).replace(PLACEHOLDER, (name) => PARTS[name]?.(line) ?? name)),
  ];
  return (line) =>
    typeof line === 'string' ? fill(line) : withBytes(fill(line.latin1, (word) => rawBytes(word).toString('latin1')));
}

export const hasPlaceholder = (word: string): boolean => word.search(PLACEHOLDER) >= 0;

const withPlaceholder = (words: readonly string[]): readonly string[] =>
  words.some(hasPlaceholder) ? words : [...words, '{}'];

/**
 * Returns the arguments of a shell: those that are fixed, and those that stand for parts of the line. The line is never
 * part of the script. Each placeholder becomes a variable, quoted as its place needs.
 */
function shellWords(script: string): [string[], string[]] {
  const names = ['{}'];
  /** The quotes and brackets that are open. */
  const open: string[] = [];
  let usesLine = false;
  const variable = (name: string): string => {
    usesLine = true;
    if (!names.includes(name)) names.push(name);
    const value = `\${rearguard_${names.indexOf(name) + 1}}`;
    if (open.at(-1) === "'") return `'"${value}"'`;
    return open.at(-1) === '"' || open.includes('$((') ? value : `"${value}"`;
  };
  let isEscaped = -1;
  const tokens = new RegExp(`${PLACEHOLDER.source}|\\$\\(\\(?|\\$\\{?[1@*]|(?<=^|\\s)#|[\\\\'"\`()\\n]`, 'g');
  const text = script.replace(tokens, (token, at: number) => {
    const inner = open.at(-1);
    if (at === isEscaped) return token;
    if (inner === '#') {
      if (token === '\n') open.pop();
    } else if (token in PARTS) return variable(token);
    else if (token === inner && `'"\``.includes(token)) open.pop();
    else if (inner === "'") return token;
    else if (token === '\\') isEscaped = at + 1;
    else if (token === '$((') open.push(token, '(');
    else if (token === '$(' || token === '`') open.push(token);
    else if (token.startsWith('$')) usesLine = true;
    else if (token === ')' && inner !== '"') open.pop();
    else if (token !== '\n' && inner !== '"') open.push(token);
    return token;
  });
  // The line would be run as a program.
  if (!usesLine && /(^|[^\\])[;&|]\s*$/.test(text))
    throw new UsageError(`--shell: put {} where the line belongs: got ${script}`);
  // Unlike `$1`, the variables keep their values in a function.
  const variables = names.map((_, at) => `rearguard_${at + 1}=$${at + 1}`).join(' ');
  return [[SHELL, '-c', `${variables}; ${usesLine ? text : `${text.trimEnd()} "$rearguard_1"`}`, 'sh'], names];
}

/** Node can pass only UTF-8 to a program. So a shell gets the words in octal, restores them, and becomes the program. */
function withBytes(words: readonly string[]): string[] {
  const script = `exec ${words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ')}`;
  const octal = script.replace(/[%\\\x80-\xff]/g, (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, '0')}`);
  return [SHELL, '-c', 'eval "$(printf "$1")"', 'sh', octal];
}
