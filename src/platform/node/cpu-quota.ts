import { readFileSync } from 'node:fs';

/** Reads a file of the control group; undefined if it does not exist. */
function readControl(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}

/**
 * Number of processors that the quota of the container amounts to, rounded up; undefined if there is no limit.
 * Node only counts the processors that it may run on, and ignores the quota.
 */
export function cpuQuota(read: (file: string) => string | undefined = readControl): number | undefined {
  const [quota, period] = read('/sys/fs/cgroup/cpu.max')?.trim().split(' ') ?? [
    read('/sys/fs/cgroup/cpu/cpu.cfs_quota_us')?.trim(),
    read('/sys/fs/cgroup/cpu/cpu.cfs_period_us')?.trim(),
  ];
  const share = Number(quota) / Number(period);
  return Number.isFinite(share) && share > 0 ? Math.ceil(share) : undefined;
}
