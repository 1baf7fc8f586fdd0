import { type PoolEngine, serves } from '../../../pool/extension.js';
import type { RemoteHost } from './remote-host.js';

export const LOOK_FOR_HOSTS_MS = 500;
/** Three seconds. A host that runs has answered long before, and one that starts with its controller usually has. */
const LOOKS = 6;

/** Returns what looks for labels that tasks ask for and no host has. It warns once of each wait. */
export function missingHostsWarning(pool: string, { stages }: PoolEngine): (hosts: Iterable<RemoteHost>) => void {
  let looks = new Map<string | undefined, number>();
  let hasHadHost = false;
  return (all) => {
    const hosts = [...all].filter(({ member, phase, isOverdue }) => member && phase === 'serving' && !isOverdue);
    const waiting = [...stages.dispatcher.state.feeds.values()].filter(({ queue }) => queue.size > 0);
    const wanted = new Set(waiting.map(({ lane }) => lane?.label));
    hasHadHost ||= hosts.length > 0;
    // Without a task, `ready()` may be what waits.
    if (!hasHadHost && wanted.size === 0) wanted.add(undefined);
    const missing = [...wanted].filter((label) => !hosts.some(({ details }) => serves(details, { label })));
    looks = new Map(missing.map((label) => [label, (looks.get(label) ?? 0) + 1]));
    for (const [label, count] of looks) {
      if (count !== LOOKS) continue;
      const [which, flag] = label === undefined ? ['', ''] : [` with the label ${label}`, ` --labels ${label}`];
      stages.warn(
        `waiting for a host of the pool ${pool}${which}: check the name, or start one with "npx rearguard host --name ${pool} --worker FILE${flag}"`,
      );
    }
  };
}
