// Keeps docs/errors.md in step with the codes in the source.
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const root = new URL('../', import.meta.url);
const read = (file: string): string => readFileSync(new URL(file, root), 'utf8');
const captured = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, group]) => group).sort();

const page = read('docs/errors.md');
const source = readdirSync(new URL('src', root), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => read(`src/${file}`))
  .join('\n');

test('the page explains each code of the source once, and no other', () => {
  const codes = new Set(captured(source, /['[](REARGUARD_\w+)['\]]/g));
  expect(captured(page, /^- `(REARGUARD_\w+)`.*: .+\. .+\.$/gm)).toEqual([...codes]);
});

test('each error class has a code of its own, under which the page names it', () => {
  // Only the command sees a `FormatError`, and prints its message.
  const entries = [
    ...source.matchAll(/^export class (?!FormatError)(\w+).* extends \w*Error\b.*\{$([\s\S]*?)^\}/gm),
  ].map(([, name, body = '']) => `\`${captured(body, /readonly code\b.* = '(\w+)'/g)}\` (\`${name}\`)`);
  expect(captured(page, /^- (`\w+` \(`\w+`\))/gm)).toEqual(entries.sort());
});

test('the code of each warning has the prefix', () => {
  expect(captured(source, /\bwarn(?:Once)?\(\s*'(?!REARGUARD_)(.*?)'/g)).toEqual([]);
});
