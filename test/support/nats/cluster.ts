import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll } from 'vitest';
import { freePorts, startNatsServer } from './nats-server.mjs';
import type { NatsServer } from './server.js';

/** Three servers that replicate. */
export interface NatsCluster {
  readonly nodes: readonly NatsServer[];
  /** All addresses, in the form that a client takes. */
  readonly urls: string[];
  /** Returns the node that currently leads a stream. Waits while there is none. */
  leaderOf(stream: string): Promise<NatsServer>;
  /** Resolves once every running node has joined. */
  healthy(): Promise<void>;
  close(): Promise<unknown>;
}

interface Servers {
  readonly nodes: readonly { readonly monitor: string }[];
  close(): Promise<unknown>;
}

interface Jsz {
  /** Only the leader reports the other servers that it counts. */
  readonly meta_cluster?: { readonly replicas?: readonly unknown[] };
  readonly account_details?: { readonly stream_detail?: { name: string; cluster?: { leader?: string } }[] }[];
}

const TIMEOUT_MS = 30_000;
const JOIN_MS = 15_000;
const EVERY_MS = 50;

/** One cluster of three servers on one machine, for all tests of a file. */
export function natsCluster(config = ''): () => NatsCluster {
  let cluster: NatsCluster | undefined;
  beforeAll(async () => {
    cluster = await startHealthyCluster(() => launch(config));
  });
  afterAll(() => cluster?.close());
  return () => {
    if (!cluster) throw new Error('the cluster starts in beforeAll: ask for it inside a test');
    return cluster;
  };
}

/**
 * If three servers start at once on a busy machine, one may be left out permanently: its answers never reach the leader. The leader then counts two servers and
 * rejects three replicas, although all report that they are healthy (seen with nats-server 2.10.27). No test can use such a cluster.
 */
export async function startHealthyCluster<S extends Servers>(start: () => Promise<S>): Promise<S> {
  for (;;) {
    const cluster = await start();
    if (await soon(JOIN_MS, () => isComplete(cluster.nodes))) return cluster;
    await cluster.close();
  }
}

/** Checks that all nodes are healthy and that the leader counts all of them. */
async function isComplete(nodes: Servers['nodes']): Promise<true | undefined> {
  const states = await Promise.all(nodes.map(({ monitor }) => ask<{ status: string }>(`${monitor}/healthz`)));
  const views = await Promise.all(nodes.map(({ monitor }) => ask<Jsz>(`${monitor}/jsz`)));
  const counted = 1 + Math.max(...views.map(({ meta_cluster: meta }) => meta?.replicas?.length ?? 0));
  return counted === nodes.length && states.every(({ status }) => status === 'ok') ? true : undefined;
}

async function launch(config: string): Promise<NatsCluster> {
  const ports = await freePorts(3);
  const routes = ports.map((port) => `"nats://127.0.0.1:${port}"`).join(', ');
  const nodes = await Promise.all(
    ports.map((port, index) =>
      startNatsServer({
        config: `server_name: node-${index}
cluster { name: rearguard, host: 127.0.0.1, port: ${port}, routes: [${routes}] }
${config}`,
      }),
    ),
  );
  const running = (): NatsServer[] => nodes.filter(({ child }) => child !== undefined);
  return {
    nodes,
    urls: nodes.map(({ url }) => url),
    close: () => Promise.all(nodes.map((node) => node.close())),
    leaderOf: (stream) =>
      within(`a leader of ${stream}`, async () => {
        for (const node of running()) {
          const { account_details: accounts = [] } = await ask<Jsz>(`${node.monitor}/jsz?accounts=true&streams=true`);
          const found = accounts
            .flatMap(({ stream_detail: streams = [] }) => streams)
            .find(({ name }) => name === stream);
          const leader = running().find((_node) => found?.cluster?.leader === `node-${nodes.indexOf(_node)}`);
          if (leader) return leader;
        }
        return undefined;
      }),
    healthy: async () => {
      await within('a healthy cluster', async () => {
        const states = await Promise.all(running().map((node) => ask<{ status: string }>(`${node.monitor}/healthz`)));
        return states.every(({ status }) => status === 'ok') ? true : undefined;
      });
    },
  };
}

/** Polls until the cluster has reached a state by itself, because no event reports it. */
async function within<V>(what: string, look: () => Promise<V | undefined>): Promise<V> {
  const found = await soon(TIMEOUT_MS, look);
  if (found === undefined) throw new Error(`${what}: not within ${TIMEOUT_MS / 1000} s`);
  return found;
}

async function soon<V>(forMs: number, look: () => Promise<V | undefined>): Promise<V | undefined> {
  const until = performance.now() + forMs;
  while (performance.now() < until) {
    const found = await look();
    if (found !== undefined) return found;
    await pause(EVERY_MS);
  }
  return undefined;
}

/** Asks a node for its status. The result is empty while the node does not answer. */
async function ask<V extends object>(url: string): Promise<Partial<V> & V> {
  try {
    return (await (await fetch(url)).json()) as V;
  } catch {
    return {} as V;
  }
}
