import { type CreatePoolOptions, createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { pass, wait } from './fake-time.js';

/**
 * Opens a pool in virtual time. A task takes a second, and one more for each `+` in it. It fails once for each `!`, and
 * what follows a `>` is its child. `begun` lists the attempts as `task@second`.
 */
export async function open(options: CreatePoolOptions) {
  const begun: string[] = [];
  const solve = async (task: string, { attempt, enqueue }: TaskContext<string>) => {
    begun.push(`${task}@${Math.round(Date.now() / 1000)}`);
    await wait(1000 * task.split('+').length);
    if (attempt < task.split('!').length) throw new Error('as told');
    for (const child of task.split('>').slice(1)) enqueue(child);
    return task.toUpperCase();
  };
  const pool = createPool(inlineWorker<string, string>(solve), options);
  await pass(10);
  return { pool, begun: () => begun.join(' ') };
}
