import type { HostStatus, PoolStatus, WorkerStatus } from '../../../base/contract/pool-status.js';
import { isPresent } from '../terminal/progress-lines.js';
import { type AnyStatus, isOfHost, lagOf, oldestMsOf } from './status-figures.js';

type Labels = Readonly<Record<string, string>>;
type Sample = readonly [labels: Labels, value: number];
/** A name that ends in `_total` is that of a counter. The others are gauges. */
type Metric = readonly [name: string, help: string, value: number | readonly Sample[]];

/** The status in the text format of Prometheus, version 0.0.4. */
export function prometheusText(status: AnyStatus, pool: string | undefined): string {
  const common: Labels = pool === undefined ? {} : { pool };
  const lines = (isOfHost(status) ? ofHost(status) : ofPool(status)).flatMap(([short, help, value]) => {
    const name = `rearguard_${short}`;
    const samples: readonly Sample[] = typeof value === 'number' ? [[{}, value]] : value;
    return [
      `# HELP ${name} ${help}`,
      `# TYPE ${name} ${name.endsWith('_total') ? 'counter' : 'gauge'}`,
      ...samples.map(([labels, number]) => `${name}${labelText({ ...common, ...labels })} ${number}`),
    ];
  });
  return `${lines.join('\n')}\n`;
}

/** There is no series for each host: their names change with every start. */
function ofPool(status: PoolStatus): Metric[] {
  const { queued, inFlight, waitingRetry, done, failed, cancelled } = status;
  const present = status.workers.filter(isPresent);
  const hosts = present.filter(({ host }) => host);
  const open = by('state', { queued, in_flight: inFlight, waiting_retry: waitingRetry });
  return [
    ['lag_tasks', 'Tasks without an outcome, including those that the option total announces.', lagOf(status)],
    ['open_tasks', 'Tasks that the pool has taken and not settled.', open],
    ['tasks_total', 'Tasks that have their outcome.', by('outcome', { done, failed, cancelled })],
    ['redeliveries_total', 'Attempts that failed or were lost, and are followed by another.', status.retried],
    ['lost_workers_total', 'Workers or hosts that went away unasked, or were ended by force.', status.lostWorkers],
    ['oldest_task_seconds', 'For how long the oldest task has been on its host.', oldestMsOf(status) / 1000],
    ['hosts', 'Hosts that serve the pool.', byState(hosts)],
    ['workers', 'Workers of the pool, or of its hosts.', byState(present.flatMap((one) => one.host?.workers ?? one))],
    ['slots', 'Tasks that all hosts can run at a time.', hosts.reduce((sum, { host }) => sum + (host?.slots ?? 0), 0)],
    ['paused', '1 while the pool is paused.', Number(status.paused)],
    ['storage_full', '1 while the NATS server has no room for results.', Number(status.storageFull === true)],
  ];
}

const ofHost = ({ done, failed, ...status }: HostStatus): Metric[] => [
  ['host_attempts_total', 'Attempts that have ended on this host.', by('outcome', { done: done - failed, failed })],
  ['host_redeliveries_total', 'Tasks that came to this host after an earlier attempt.', status.redelivered],
  ['host_lost_workers_total', 'Workers that went away unasked, or were ended by force.', status.lostWorkers],
  ['host_busy_seconds_total', 'Time that the workers have spent running tasks.', status.busyMs / 1000],
  ['host_held_tasks', 'Tasks that run or wait on this host.', status.held],
  ['host_oldest_task_seconds', 'For how long the oldest task has been on this host.', status.oldestMs / 1000],
  ['host_workers', 'Workers of this host.', byState(status.workers)],
  ['host_slots', 'Tasks that this host can run at a time.', status.slots],
  ['host_controllers', 'Controllers that this host serves.', status.controllers],
];

const by = (label: string, values: Readonly<Record<string, number>>): Sample[] =>
  Object.entries(values).map(([name, value]) => [{ [label]: name }, value]);

const byState = (members: readonly Pick<WorkerStatus, 'state'>[]): Sample[] =>
  ['starting', 'idle', 'busy', 'stopping'].map((state) => [
    { state },
    members.filter((member) => member.state === state).length,
  ]);

function labelText(labels: Labels): string {
  const escaped = (value: string): string => value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value)}"`);
  return pairs.length > 0 ? `{${pairs.join(',')}}` : '';
}
