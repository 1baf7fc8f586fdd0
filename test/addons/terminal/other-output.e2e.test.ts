import { describe, expect, it } from 'vitest';
import { type Running, start } from '../../support/programs.js';

const PRINTED = [
  ...['stdout 1', 'stdout 2', 'stdout 3', 'stderr 1', 'stderr 2', 'stderr 3'],
  ...['half a line, and the rest', 'descriptor', 'subprocess', 'main 1', 'main 2', 'main 3'],
];

/** Starts the program in a pseudo-terminal. */
function inTerminal(args: string): Running {
  const command = `stty cols 200 rows 50; "${process.execPath}" test/fixtures/terminal/prints.mjs ${args}`;
  return start('script', ['-qec', command, '/dev/null'], undefined, { TERM: 'xterm', SHELL: '/bin/sh' });
}

/** Returns the lines that remain on the screen when the program has ended. */
const screenAfter = async (args: string): Promise<string[]> => render((await inTerminal(args).ended).stdout);

/** A terminal of unlimited size that knows the sequences for moving the cursor and erasing. */
function render(output: string): string[] {
  const rows: string[] = [];
  let [row, column] = [0, 0];
  let saved = { row, column };
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are the escape sequences
  for (const [text, count, command] of output.matchAll(/\u001b\[([\d;?]*)(\w)|\u001b.|./gsu)) {
    const line = rows[row] ?? '';
    if (text === '\r' || command === 'G') column = 0;
    else if (text === '\n' || text === '\u001bD') row++;
    else if (text === '\u001b7') saved = { row, column };
    else if (text === '\u001b8') ({ row, column } = saved);
    else if (command === 'A') row -= Number(count);
    else if (command === 'C') column++;
    else if (command === 'E') [row, column] = [row + 1, 0];
    else if (command === 'K') rows[row] = count === '2' ? '' : line.slice(0, column);
    else if (command === 'J') rows.splice(row, Infinity, line.slice(0, column));
    else if (!command) rows[row] = line.slice(0, column).padEnd(column) + text + line.slice(++column);
  }
  return rows.join('\n').trimEnd().split('\n');
}

// The options of `script` are those of util-linux.
describe.runIf(process.platform === 'linux')('showProgress in a terminal', () => {
  it.each(['thread', 'process'])('keeps what the main thread and a worker %s print', async (isolation) => {
    const summary = [expect.stringMatching(/^✔ {2}6 tasks in /), 'the last line of the display'];
    expect(await screenAfter(isolation)).toEqual([...PRINTED, ...summary]);
  });

  it('makes room for an uncaught error', async () => {
    const screen = (await screenAfter('thread throw')).join('\n');
    expect(screen).toMatch(/^Error: the end$/m);
    expect(screen).not.toMatch(/display|in flight/);
  });

  it('is erased if a signal kills the process', async () => {
    // The shell keeps the terminal open until the test ends.
    const running = inTerminal('thread signal; exec sleep 600');
    // biome-ignore lint/suspicious/noControlCharactersInRegex: only the helper ends with this sequence
    const [output] = await running.until('stdout', /^.*main 3.*\u001b\[\?7h\u001b\[J$/s);
    expect(render(output)).toEqual(PRINTED);
  });
});
