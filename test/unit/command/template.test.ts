import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { type RawText, rawBytes, rawText } from '../../../src/addons/command/exec/raw-text.js';
import { templateOf } from '../../../src/addons/command/exec/template.js';
import { readRunArguments } from '../../../src/addons/command/run/run-arguments.js';

function printed(words: string[], isScript: boolean, line: RawText): Buffer {
  const [program = '', ...args] = templateOf(words, isScript)(line);
  return execFileSync(program, args);
}

const NASTY = `-n  "a" 'b' $(echo c) \`echo d\` $& \\e * {} {.}; %s\n`;

describe('the template of a command', () => {
  it.each([
    [['gzip'], ['gzip', 'a/b.c.d']],
    [
      ['cp', '--', '{}', '{}-{}.old'],
      ['cp', '--', 'a/b.c.d', 'a/b.c.d-a/b.c.d.old'],
    ],
    [
      ['x', '{.} {/} {//} {/.} {1}'],
      ['x', 'a/b.c b.c.d a b.c {1}'],
    ],
  ])('%j', (words, argv) => {
    expect(templateOf(words, false)('a/b.c.d')).toEqual(argv);
  });

  it('finds no meaning in the line', () => {
    expect(templateOf(['x', '<{}>'], false)(NASTY)).toEqual(['x', `<${NASTY}>`]);
  });

  it.each([
    'printf %s',
    'printf %s {}',
    'printf %s "{}"',
    "printf %s '{}'",
    'printf %s "$1"',
    'printf %.0s%s "it\'s" {}',
    'printf %.0s%s \\" {}',
    "printf %.0s%s '\\' {}",
    "printf %.0s%s '$1'",
    'printf %.0s%s $((1 + (2))) {}',
    'printf %s "$(printf %s {})\n"',
    'printf %s "`printf %s \'{}\'`\n"',
    "# it's a comment\nprintf %s {}",
    'f() { printf %s {}; }; f other',
  ])('gives a shell the line as one word: %s', (script) => {
    expect(String(printed([script], true, NASTY))).toBe(NASTY);
  });

  it('does not append the line where a shell would run it', () => {
    expect(() => templateOf(['date;'], true)).toThrow('put {} where the line belongs');
  });

  it('lets a shell calculate with the line', () => {
    expect(String(printed(['echo', '$(( ({} + 1) * {} ))'], true, '3'))).toBe('12\n');
  });

  it.each([false, true])('passes every byte, with a shell: %s', (isScript) => {
    const line = rawText(Uint8Array.from({ length: 256 }, (_, at) => (at < 255 ? at + 1 : 0x0a)));
    expect(printed(['printf', 'ü%s', '{}'], isScript, line)).toEqual(Buffer.concat([Buffer.from('ü'), rawBytes(line)]));
  });
});

describe('the arguments of a run of commands', () => {
  const read = (line: string) => readRunArguments(line.split(' '));

  it('end at the first --', () => {
    expect(read('-0kj8 --halt names -- rm -j --help -- {}')).toMatchObject({
      worker: { words: ['rm', '-j', '--help', '--', '{}'], halt: { isNow: false, failures: 1 } },
      files: ['names'],
      separator: 0,
      options: { size: 8, ordered: true },
    });
    expect(read('-j 3 --halt now,fail=2 -- x')).toMatchObject({ worker: { halt: { isNow: true, failures: 2 } } });
  });

  it.each([
    ['--', 'PROGRAM is missing after --'],
    ['-j0 -- x', '--jobs must be a whole number from 1: got "0"'],
    ['--halt now,success=1 -- x', '--halt must stand alone, or be like now or soon,fail=3: got "now,success=1"'],
    ['--key a -- x', '--key is for a WORKER, not for -- PROGRAM ARG…'],
    ['w.js -- x', 'give either the worker file w.js or -- PROGRAM'],
    ['w.js --shell', '--shell needs -- PROGRAM ARG…'],
    ['-- echo ::: a', '::: of GNU parallel is not known'],
    ['-- touch {#}.txt', '{#} of GNU parallel is not known'],
    ['-- cat caf\ufffd', 'only the input may have bytes that are not UTF-8'],
  ])('are refused: %s', (line, message) => {
    expect(() => read(line)).toThrow(message);
  });
});
