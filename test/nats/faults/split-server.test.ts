import { expect, onTestFinished, test } from 'vitest';
import { openNetwork } from '../../../bench/nats/chaos/network.mjs';
import { startProcess } from '../../../bench/nats/chaos/processes.mjs';
import { startServers } from '../../../bench/nats/chaos/servers.mjs';
import { temporaryFolder } from '../../support/programs.js';

test('a host without work leaves a server that is cut off from its cluster', { timeout: 240_000 }, async () => {
  const { machines, close } = await openNetwork(['a', 'b', 'c', 'host']);
  onTestFinished(async () => void (await close()));
  const nodes = [machines.a, machines.b, machines.c];
  const servers = await startServers(nodes, process.env.NATS_SERVER_BIN);
  onTestFinished(async () => void (await servers.close()));
  const host = startProcess('host.mjs', machines.host, { url: servers.url, folder: temporaryFolder(), name: 'host' });
  onTestFinished(async () => void (await host.kill()));
  const clients = () => Promise.all(nodes.map(async (node) => (await node.ask(8222, '/connz')).num_connections));
  const patience = { timeout: 60_000, interval: 500 };

  await expect.poll(clients, patience).toContain(1);
  const first = (await clients()).indexOf(1);
  await servers.split(first);
  await expect.poll(async () => (await clients()).toSpliced(first, 1), patience).toContain(1);
});
