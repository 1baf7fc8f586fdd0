// Runs Node for Windows under Wine, in a prefix of its own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ending } from '../../support/launch.mjs';
import { WINDOWS_NODE } from '../../support/node-versions.mjs';

/** A Windows installation in `folder`. It runs one program at a time. */
export class Wine {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(join(folder, 'prefix'), { recursive: true });
  }

  /** Fills the prefix. Wine 8 presents itself as Windows 7 by default, on which Node does not start. */
  async install(): Promise<void> {
    const { code, stderr } = await this.#run('wine', ['winecfg', '-v', 'win10']);
    if (code !== 0) throw new Error(`Wine could not create its prefix:\n${stderr}`);
  }

  node(args: readonly string[], cwd: string, input = ''): Promise<Ending> {
    return this.#run('wine', [WINDOWS_NODE.path, ...args], cwd, input);
  }

  /** Kills the server of the prefix with all its processes, and waits until it has gone. */
  async stop(): Promise<void> {
    await this.#run('wineserver', ['--kill']);
    await this.#run('wineserver', ['--wait']);
  }

  /** The standard streams are files, because Node for Windows cannot open a Unix pipe. */
  async #run(program: string, args: readonly string[], cwd = this.#folder, input = ''): Promise<Ending> {
    const file = (name: string): string => join(this.#folder, name);
    writeFileSync(file('stdin'), input);
    const stdio = [openSync(file('stdin'), 'r'), openSync(file('stdout'), 'w'), openSync(file('stderr'), 'w')];
    const env = {
      PATH: process.env.PATH,
      HOME: this.#folder,
      TMPDIR: process.env.TMPDIR,
      // Wine decodes file names according to the locale.
      LC_ALL: 'C.UTF-8',
      WINEPREFIX: file('prefix'),
      WINEDEBUG: '-all',
      // Otherwise, Wine offers to download Mono and Gecko.
      WINEDLLOVERRIDES: 'mscoree,mshtml=',
    };
    const child = spawn(program, args, { cwd, env, stdio });
    for (const fd of stdio) closeSync(fd);
    const [code] = await once(child, 'exit');
    return { code, stdout: readFileSync(file('stdout'), 'utf8'), stderr: readFileSync(file('stderr'), 'utf8') };
  }
}
