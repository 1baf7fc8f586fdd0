// Measures the resources that this process holds. Requires Linux.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** How much each metric may grow before it counts as a leak. */
export const ALLOWED_GROWTH = { 'heap MiB': 2, handles: 0, descriptors: 0, threads: 0, children: 0 };

/** Returns the minimum of each metric over a second, to ignore brief spikes from heartbeats and exiting workers. */
export async function footprint() {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc');
  const samples = [];
  for (let sample = 0; sample < 4; sample++) {
    await pause(250);
    collectGarbage();
    samples.push({
      'heap MiB': process.memoryUsage().heapUsed / 2 ** 20,
      handles: process.getActiveResourcesInfo().length,
      descriptors: readdirSync('/proc/self/fd').length,
      threads: readdirSync('/proc/self/task').length,
      children: readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').split(' ').length - 1,
      'RSS MiB': process.memoryUsage.rss() / 2 ** 20,
    });
  }
  return Object.fromEntries(
    Object.keys(samples[0]).map((name) => [name, Math.min(...samples.map((sample) => sample[name]))]),
  );
}
