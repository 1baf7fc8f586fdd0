import { readdirSync, readFileSync } from 'node:fs';
import process from 'node:process';

/** A program that leads a session, and all that it has started. */
export class ProcessFamily {
  private readonly leader: number;
  private readonly groups: Set<number>;

  constructor(leader: number) {
    this.leader = leader;
    this.groups = new Set([leader]);
  }

  get exists(): boolean {
    for (const group of this.groups) if (!send(group, 0)) this.groups.delete(group);
    return this.groups.size > 0;
  }

  signal(signal: NodeJS.Signals): void {
    this.findGroups();
    for (const group of this.groups) send(group, signal);
  }

  /** Programs such as `timeout` and `setsid` leave the group of their parent. */
  private findGroups(): void {
    const all = listProcesses();
    const members = new Set<number>();
    for (let known = -1; known < members.size; ) {
      known = members.size;
      for (const { pid, parent, group, session } of all) {
        if (session !== this.leader && !this.groups.has(group) && !members.has(parent)) continue;
        members.add(pid);
        this.groups.add(group);
      }
    }
  }
}

/** Returns false if nobody got it. Windows has no groups. */
function send(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(process.platform === 'win32' ? group : -group, signal);
  } catch {
    return false;
  }
}

type Entry = Readonly<Record<'pid' | 'parent' | 'group' | 'session', number>>;

let listed: { readonly until: number; readonly all: readonly Entry[] } | undefined;

/** Empty without the `/proc` of Linux. A list serves as long as it took to make, because many commands may end together. */
function listProcesses(): readonly Entry[] {
  const began = performance.now();
  if (listed && began < listed.until) return listed.all;
  const all = orNothing(() => readdirSync('/proc').filter((name) => /^\d+$/.test(name))).flatMap((pid) =>
    orNothing(() => {
      const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
      const [parent = 0, group = 0, session = 0] = stat
        .slice(stat.lastIndexOf(')') + 4)
        .split(' ', 3)
        .map(Number);
      // To `kill`, the groups 0 and 1 mean something else.
      return group > 1 ? [{ pid: Number(pid), parent, group, session }] : [];
    }),
  );
  listed = { until: 2 * performance.now() - began, all };
  return all;
}

function orNothing<V>(read: () => V[]): V[] {
  try {
    return read();
  } catch {
    return [];
  }
}
