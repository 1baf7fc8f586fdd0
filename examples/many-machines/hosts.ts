import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const FILE = fileURLToPath(new URL('./host.js', import.meta.url));

/** Host processes on this machine. To add hosts on other machines, run `host.js` there. */
export class Hosts {
  private readonly children: ChildProcess[];
  private readonly exited: Promise<unknown>[];

  constructor(count: number, url: string, workers: number) {
    this.children = Array.from({ length: count }, () =>
      spawn(process.execPath, [FILE, url, `${workers}`], { stdio: ['ignore', 'inherit', 'inherit'] }),
    );
    this.exited = this.children.map((child) => new Promise((resolve) => child.once('close', resolve)));
    process.once('exit', this.killAll);
  }

  /** Kills one host without warning, as a power loss would. */
  killOne(): void {
    this.children[0]?.kill('SIGKILL');
  }

  /** Stops all hosts. Otherwise they would wait for the next run. */
  async stop(): Promise<void> {
    for (const child of this.children) child.kill('SIGTERM');
    await Promise.all(this.exited);
    process.off('exit', this.killAll);
  }

  private readonly killAll = (): void => {
    for (const child of this.children) child.kill('SIGKILL');
  };
}
