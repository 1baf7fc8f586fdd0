import { setTimeout as sleep } from 'node:timers/promises';

const totalMs = ({ user, system }) => (user + system) / 1000;

/** The CPU time of this thread. */
const threadCpuMs = () => totalMs(process.threadCpuUsage());

const readClocks = () => ({ ms: performance.now(), mainMs: threadCpuMs(), cpuMs: totalMs(process.cpuUsage()) });

/** Lets background compilation from startup finish, so that it does not count as CPU time. */
export const settle = () => sleep(200);

/** Returns a function that reads the elapsed time, and the CPU time of the main thread and of the process. */
export function startClocks() {
  const start = readClocks();
  return () => Object.fromEntries(Object.entries(readClocks()).map(([name, value]) => [name, value - start[name]]));
}

/** Sends the measurements and the peak memory to the parent process, and exits. */
export function report(measured) {
  const peakMb = process.resourceUsage().maxRSS / 1024;
  process.stdout.write(JSON.stringify({ peakMb, ...measured }), () => process.exit());
}
