// What this process holds. Needs Linux.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** By how much each figure may grow and still count as flat. */
export const ALLOWED_GROWTH = { 'heap MiB': 2, handles: 0, descriptors: 0, threads: 0, children: 0 };

/** Returns the least of each figure over a second, because a worker that leaves or a heartbeat adds to it for a moment. */
export async function footprint() {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc');
  const looks = [];
  for (let look = 0; look < 4; look++) {
    await pause(250);
    collectGarbage();
    looks.push({
      'heap MiB': process.memoryUsage().heapUsed / 2 ** 20,
      handles: process.getActiveResourcesInfo().length,
      descriptors: readdirSync('/proc/self/fd').length,
      threads: readdirSync('/proc/self/task').length,
      children: readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').split(' ').length - 1,
      'RSS MiB': process.memoryUsage.rss() / 2 ** 20,
    });
  }
  return Object.fromEntries(Object.keys(looks[0]).map((name) => [name, Math.min(...looks.map((look) => look[name]))]));
}
