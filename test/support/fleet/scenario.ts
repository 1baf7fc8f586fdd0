import fc from 'fast-check';
import type { InlineNatsOptions } from 'rearguard/testing';
import { latest } from '../mission.js';
import { blackout, type Chore, type Fleet, type HostOptions, sleep } from './fleet.js';

export const ATTEMPTS = 3;
export const ALWAYS = 999;
export const ACK_WAIT = 10_000;
const TIMEOUT = 4_000;

const oneOf = fc.constantFrom;

/** A record in which most fields are absent, so that a failing case shrinks to the few that matter. */
function someOf<R extends object>(fields: { [K in keyof R]: fc.Arbitrary<R[K]> }): fc.Arbitrary<Partial<R>> {
  const absent = { arbitrary: fc.constant([]), weight: 2 };
  const entries = Object.entries<fc.Arbitrary<unknown>>(fields).map(([name, values]) =>
    fc.oneof(
      { withCrossShrink: true },
      absent,
      values.map((value) => [[name, value]]),
    ),
  );
  return fc.tuple(...entries).map((chosen) => Object.fromEntries(chosen.flat()));
}

const task = someOf({
  ms: oneOf(1, 30, 400, 3_500),
  fails: oneOf(1, 2, ALWAYS),
  hangs: oneOf<('until aborted' | 'for ever')[]>('until aborted', 'for ever'),
  values: oneOf(2, 0, 6),
  children: oneOf(1, 2),
  key: oneOf(1, 2),
  bytes: oneOf(100, 9_000),
  copies: oneOf(2, 12),
});

const features = someOf({
  order: oneOf('ordered', 'ordered', 'priority'),
  perKey: oneOf(1, 2),
  affinity: oneOf(true),
  retryMs: oneOf(10, 6_000),
  timeout: oneOf(TIMEOUT),
  queueCapacity: oneOf(1, 4),
  resultCapacity: oneOf(1, 3),
  consumerMs: oneOf(1, 200),
  grouping: oneOf<(number | 'window')[]>(1, 5, 'window'),
  perSecond: oneOf(20, 3),
  scheduler: oneOf('array', 'slow'),
  silenceMs: oneOf(600),
  storageBytes: oneOf(2 ** 18),
  hasIds: oneOf(true),
  on: oneOf('gpu'),
});

const host = someOf({ size: oneOf(2, { min: 0, max: 2 }), concurrency: oneOf(3), afterTasks: oneOf(4, 7) });

const silences = fc.record({ role: oneOf('host', 'controller'), from: fc.nat(1_000), ms: oneOf(500, 4_000, 15_000) });

export const HOST_FAULTS = ['kill host', 'terminate host', 'cut host off', 'add fragile host'] as const;
export const HOST_CHANGES = ['add host', 'close host'] as const;

/** Random tasks, features, hosts and network, and a row of these incidents. */
export const scenarios = <const K extends string>(kinds: readonly K[], { isLossy = true } = {}) =>
  fc.record({
    incidents: fc.array(
      fc.record({
        after: fc.oneof(
          fc.nat(60),
          fc.nat(600),
          fc.nat(6_000),
          fc.nat(300).map((ms) => 3_000 + ms),
        ),
        kind: oneOf(...kinds),
        pick: fc.nat(3),
        ms: oneOf(0, 300, 4_000, 15_000),
      }),
      { maxLength: 6 },
    ),
    tasks: fc.array(task, { minLength: 1, maxLength: 8 }),
    features,
    hosts: fc.array(host, { minLength: 1, maxLength: 3 }),
    network: someOf({
      lose: isLossy ? oneOf(0.01, 0.05) : oneOf(0),
      silence: isLossy ? silences : oneOf(undefined),
      seed: fc.nat(999),
      delay: oneOf<(number | 'uneven')[]>(1, 20, 'uneven'),
    }),
  });

export type Scenario = ReturnType<typeof scenarios<string>> extends fc.Arbitrary<infer S> ? S : never;

export function choresOf({ tasks, features }: Scenario, prefix = ''): Chore[] {
  const copied = tasks.flatMap(({ copies = 1, ...rest }) => Array.from({ length: copies }, () => rest));
  return copied.map(({ bytes = 0, children = 0, hangs, values, fails = 0, key = 0, ms: total = 0 }, n) => {
    const ms = Math.ceil(total / (values || 1));
    const plain = { name: `${prefix}${n}`, ms, key, padding: ' '.repeat(bytes) };
    if (features.grouping === 'window') return { ...plain, fails: fails === ALWAYS ? ALWAYS : 0 };
    const offspring = (parent: string, count: number): Chore[] =>
      Array.from({ length: count }, (_, at) => ({
        ...plain,
        name: `${parent}/${at}`,
        padding: '',
        fails: at,
        children: offspring(`${parent}/${at}`, at),
      }));
    return {
      ...plain,
      fails,
      hangs: features.timeout && hangs,
      children: offspring(plain.name, children),
      ...(values !== undefined && { values }),
    };
  });
}

export const poolOptionsOf = ({ features: { queueCapacity, grouping, perSecond, silenceMs } }: Scenario) => ({
  ackWait: silenceMs,
  hostTimeout: silenceMs,
  queueCapacity,
  rate: perSecond ? { limit: perSecond, perMs: 1_000 } : undefined,
  ...(grouping === 'window' ? { window: { size: 3, withinMs: 20 } } : { batch: grouping }),
});

export function streamOptionsOf({ features, tasks }: Scenario) {
  const { order, perKey, affinity, retryMs, timeout, resultCapacity, consumerMs, grouping, hasIds, on } = features;
  const keyOf = ({ key = 0 }: Chore): number => key;
  return {
    timeout,
    on,
    maxAttempts: 100,
    ...(hasIds && tasks.every(({ values }) => values === undefined) && { id: ({ name }: Chore) => name }),
    retry: { attempts: ATTEMPTS, delay: retryMs },
    ordered: order === 'ordered',
    ...(order === 'priority' && { priority: keyOf }),
    ...(perKey && { key: keyOf, perKey: { concurrency: perKey } }),
    ...(grouping !== 'window' && { resultCapacity, ...(affinity && { affinity: keyOf }) }),
    ...(consumerMs && { processResult: (result: string) => sleep(consumerMs).then(() => result) }),
  };
}

export function networkOf({ network: { lose, silence, seed = 0, delay = 0 } }: Scenario): InlineNatsOptions {
  let messages = 0;
  return {
    lose: silence ? blackout(silence) : lose,
    seed,
    maxMessageBytes: 4_096,
    delay() {
      // Without this, the test would hang: virtual time stands still meanwhile.
      if (++messages > 300_000) throw new Error('messages go back and forth without end');
      return delay === 'uneven' ? (seed + messages) ** 2 % 41 : delay;
    },
  };
}

/** Hosts that may be taken for dead while they work, because of the network alone. */
export const unfencedOf = ({ network }: Scenario): string[] => (network.silence?.role === 'host' ? ['h0'] : []);

export function addHost(fleet: Fleet, { hosts, features }: Scenario, more: HostOptions = {}): void {
  const { afterTasks, ...options } = hosts[fleet.hosts.length % hosts.length] ?? {};
  fleet.host({
    ...options,
    labels: fleet.hosts.length === 1 ? [] : ['gpu'],
    recycle: afterTasks ? { afterTasks } : undefined,
    isBatch: features.grouping === 'window',
    ...more,
  });
}

/** Carries out an incident of a host or the server. Returns the name of a host whose tasks may go on after they were given up. */
export function disturb(fleet: Fleet, scenario: Scenario, { kind, pick, ms }: Scenario['incidents'][0]): string[] {
  const serving = () =>
    fleet.hosts.filter(
      ({ host, status$ }) => !fleet.killed.has(host) && /connecting|waiting|serving/.test(latest(status$).phase),
    );
  const victim = serving()[pick % serving().length] as Fleet['hosts'][0];
  if (kind === 'restart server') fleet.nats.restart(ms);
  if (kind === 'kill host') fleet.killHost(victim.host);
  if (kind === 'close host') void victim.close();
  if (kind === 'terminate host') void victim.terminate();
  if (kind === 'add host') addHost(fleet, scenario);
  while (serving().every(({ host }) => host === 'h1')) addHost(fleet, scenario);
  if (kind === 'cut host off') {
    fleet.nats.host(victim.host).cutOff(ms);
    return [victim.host];
  }
  if (kind === 'add fragile host')
    addHost(fleet, scenario, { faults: [{ worker: 1, direction: 'from-worker', frame: 2 + pick, do: 'crash' }] });
  return [];
}
