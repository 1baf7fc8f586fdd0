// Runs the programs in the guide as they are. Only the two files that a user replaces are stubs.
import { once } from 'node:events';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { newProject, ROOT, type Running, start } from '../../support/programs.js';
import { waitUntil } from '../../support/wait-for.js';

export const ids = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
export const wordsOf = (id: number): number => 1 + (id % 5);
export const bodyOf = (id: number): string => JSON.stringify({ id, text: 'word '.repeat(wordsOf(id)).trim() });

/** A project with the files in the guide and their packages. */
export function createGuideProject(): string {
  const home = newProject(join(ROOT, 'examples/brokers'));
  symlinkSync(join(ROOT, 'node_modules/rxjs'), join(home, 'node_modules/rxjs'));
  for (const name of ['amqplib', 'ioredis', 'pg']) {
    symlinkSync(join(ROOT, 'test/compat/node_modules', name), join(home, 'node_modules', name));
  }
  return home;
}

/** A process of a program, and its connection to the store of results. */
export interface Consumer extends Running {
  /** How many saves it has asked for. */
  readonly asked: number;
  /** Lets it save `count` more results, and calls `then` after the last. Further saves wait. */
  allow(count: number, then?: () => void): void;
  /** Its next save never happens, and is never answered. */
  loseNextSave(): void;
  /** Waits for `check`, and fails immediately if the process exits first. */
  reaches(check: () => unknown): Promise<void>;
}

/** Consumers that share a store of results and a log of executions. */
export class Consumers {
  readonly home = createGuideProject();
  /** The number of words, by id. */
  readonly saved = new Map<number, number>();
  private started = 0;

  constructor() {
    cpSync(join(ROOT, 'test/compat/brokers/stubs'), this.home, { recursive: true });
    writeFileSync(join(this.home, 'executions'), '');
  }

  savedIds(): number[] {
    return [...this.saved.keys()].sort((a, b) => a - b);
  }

  /** The id of each task that a solver has started, in ascending order. */
  executions(): number[] {
    const lines = readFileSync(join(this.home, 'executions'), 'utf8').split('\n').slice(0, -1);
    return lines.map(Number).sort((a, b) => a - b);
  }

  async start(program: string, settings: Record<string, string>, allowed = 0): Promise<Consumer> {
    const waiting: (() => void)[] = [];
    let [asked, losesNext, hasEnded] = [0, false, false];
    let afterLast: (() => void) | undefined;
    function answer(): void {
      while (allowed > 0 && waiting.length > 0) {
        waiting.shift()?.();
        if (--allowed === 0) afterLast?.();
      }
    }
    const store = createServer((socket) => {
      // A killed process resets its connection.
      const lines = createInterface({ input: socket.on('error', () => undefined) }).on('error', () => undefined);
      lines.on('line', (line) => {
        const [request, id, words] = line.split(' ').map(Number) as [number, number, number];
        asked++;
        socket.cork();
        process.nextTick(() => socket.uncork());
        if (losesNext) losesNext = false;
        else waiting.push(() => this.saved.set(id, words) && socket.write(`${request}\n`));
        answer();
      });
    });
    const STORE = join(this.home, `${++this.started}.sock`);
    await once(store.listen(STORE), 'listening');
    onTestFinished(() => void store.close());
    const running = start('node', [program], this.home, { ...settings, STORE });
    void running.ended.then(() => (hasEnded = true));
    return {
      ...running,
      get asked() {
        return asked;
      },
      allow(count, then) {
        [allowed, afterLast] = [count, then];
        answer();
      },
      loseNextSave() {
        losesNext = true;
      },
      async reaches(check) {
        await waitUntil(() => hasEnded || check());
        if (hasEnded) throw new Error(`${program} has ended: ${JSON.stringify(await running.ended)}`);
      },
    };
  }
}
