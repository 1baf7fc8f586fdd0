import type { PoolStatus } from '../../base/contract/pool-status.js';

const share = (part: number, whole: number): string => `${Math.floor((part / whole) * 100)} %`;

/** `1h 2m`, `3m 20s`, `12s` */
function timeLeft(ms: number): string {
  const seconds = Math.max(1, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  return minutes < 60 ? `${minutes}m ${seconds % 60}s` : `${Math.floor(minutes / 60)}h ${minutes % 60}m`;
}

/** `running, 1204 of 5000 tasks (24 %), 3 failed, 64 queued, 4 in flight, 310/s, 12s left, 4 workers 93 % busy` */
export function statusText(status: PoolStatus): string {
  const { phase, closing, paused, done, failed, cancelled, queued, waitingRetry, inFlight } = status;
  const { total, rate, etaMs, lostWorkers, workers, utilization } = status;
  const settled = done + failed + cancelled;
  const present = workers.filter(({ state }) => state !== 'stopped' && state !== 'lost').length;
  const state = phase === 'running' && closing ? 'draining' : phase;
  const isComplete = total === undefined || total <= settled;
  const pieces = [
    paused ? `${state}, paused` : state,
    isComplete ? `${settled} tasks` : `${settled} of ${total} tasks (${share(settled, total)})`,
    failed > 0 && `${failed} failed`,
    cancelled > 0 && `${cancelled} cancelled`,
    queued > 0 && `${queued} queued`,
    waitingRetry > 0 && `${waitingRetry} waiting for a retry`,
    inFlight > 0 && `${inFlight} in flight`,
    rate > 0 && phase === 'running' && `${Number(rate.toPrecision(3))}/s`,
    !isComplete && etaMs !== undefined && `${timeLeft(etaMs)} left`,
    lostWorkers > 0 && `${lostWorkers} ${lostWorkers === 1 ? 'worker' : 'workers'} lost`,
    present > 0 && `${present} worker${present === 1 ? '' : 's'} ${share(utilization, 1)} busy`,
  ];
  return pieces.filter(Boolean).join(', ');
}

/** Gives a status its text. The function is not enumerable, so that a status stays plain data. */
export const withText = (status: Omit<PoolStatus, 'toString'>): PoolStatus =>
  Object.defineProperty(status as PoolStatus, 'toString', {
    value(this: PoolStatus) {
      return statusText(this);
    },
  });

/** Mean share of time that the workers which have not stopped were busy. */
export function utilizationOf(workers: PoolStatus['workers']): number {
  const present = workers.filter(({ state }) => state !== 'stopped' && state !== 'lost');
  return present.length === 0 ? 0 : present.reduce((sum, { busyShare }) => sum + busyShare, 0) / present.length;
}
