// Processor time so far, in milliseconds.
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const HAS_PROC = existsSync('/proc/thread-self/schedstat');

const ofUsage = ({ user, system }) => (user + system) / 1000;
const ofThread = (folder) => Number(readFileSync(`${folder}/schedstat`, 'utf8').split(' ')[0]) / 1e6;

export const CAN_TELL_THREADS = HAS_PROC || process.threadCpuUsage !== undefined;

export const processMs = () => ofUsage(process.cpuUsage());

/** Of the calling thread. NaN where the system does not tell. */
export function threadMs() {
  if (HAS_PROC) return ofThread('/proc/thread-self');
  return CAN_TELL_THREADS ? ofUsage(process.threadCpuUsage()) : Number.NaN;
}

/** Of all threads but the main one. While no worker is running, these are the helpers of V8 and libuv. NaN without `/proc`. */
export function helpersMs() {
  if (!HAS_PROC) return Number.NaN;
  const ids = readdirSync('/proc/self/task').filter((id) => Number(id) !== process.pid);
  return ids.reduce((sum, id) => sum + ofThread(`/proc/self/task/${id}`), 0);
}
