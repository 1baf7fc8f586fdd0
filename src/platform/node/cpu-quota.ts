import { readFileSync } from 'node:fs';

/** Reads a cgroup file; undefined if it does not exist. */
function readControl(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}

/**
 * Returns the container's CPU quota in cores, rounded up, or undefined if there is none. Node counts only the cores
 * that it may run on, and ignores the quota.
 */
export function cpuQuota(read: (file: string) => string | undefined = readControl): number | undefined {
  const [quota, period] = read('/sys/fs/cgroup/cpu.max')?.trim().split(' ') ?? [
    read('/sys/fs/cgroup/cpu/cpu.cfs_quota_us')?.trim(),
    read('/sys/fs/cgroup/cpu/cpu.cfs_period_us')?.trim(),
  ];
  const share = Number(quota) / Number(period);
  return Number.isFinite(share) && share > 0 ? Math.ceil(share) : undefined;
}
