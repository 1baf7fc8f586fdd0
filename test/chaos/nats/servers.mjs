// One nats-server, or a cluster, with each server on a separate machine.
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts, startNatsServer } from '../../../test/support/nats/nats-server.mjs';

const JOIN_MS = 20_000;

export async function startServers(machines, starts = 4) {
  const routePorts = await freePorts(machines.length);
  const routes = machines.map(({ address }, at) => `"nats://${address}:${routePorts[at]}"`).join(', ');
  const nodes = [];
  const close = () => Promise.all(nodes.map((node) => node.close()));
  const askAll = (path) => Promise.all(nodes.map(({ machine, monitorPort }) => machine.ask(monitorPort, path)));
  const streams = async () =>
    (await askAll('/jsz?accounts=true&streams=true')).map(({ account_details: accounts = [] }) =>
      accounts.flatMap(({ stream_detail: own = [] }) => own),
    );

  /** Whether any one server may fail: all are healthy, and the leader counts the others as up to date. */
  async function isComplete() {
    if (machines.length === 1) return true;
    if ((await askAll('/healthz')).some(({ status }) => status !== 'ok')) return false;
    const counted = ({ meta_cluster: meta }) => meta?.replicas?.filter(({ current }) => current).length;
    return (await askAll('/jsz')).some((view) => counted(view) === machines.length - 1);
  }

  async function waitForCluster() {
    for (const until = performance.now() + JOIN_MS; performance.now() < until; await pause(500))
      if (await isComplete()) return true;
    return false;
  }

  try {
    // The servers start one at a time, as docs/guides/nats.md advises.
    for (const [at, machine] of machines.entries()) {
      const { name, address: host, prefix } = machine;
      const cluster = `cluster { name: chaos, listen: "${host}:${routePorts[at]}", routes: [${routes}] }`;
      const config = `server_name: ${name}\n${machines.length > 1 ? cluster : ''}`;
      nodes.push(Object.assign(await startNatsServer({ host, prefix, config }), { machine }));
    }
    if (!(await waitForCluster())) {
      if (starts === 1) throw new Error(`the cluster has not formed within ${JOIN_MS / 1_000} s`);
      await close();
      nodes.length = 0;
      return await startServers(machines, starts - 1);
    }
  } catch (error) {
    await close();
    throw error;
  }
  return {
    nodes,
    url: nodes.map(({ url }) => url).join(','),
    waitForCluster,
    /** The server that leads one of the streams. `share`, from 0 to 1, chooses the stream. */
    async leader(share) {
      const leaders = (await streams()).flatMap((own, at) =>
        own.filter(({ cluster }) => cluster?.leader === machines[at].name).map(() => nodes[at]),
      );
      return leaders[Math.floor(share * leaders.length)] ?? nodes[0];
    },
    /** The server to which a process on this machine is connected. */
    async serving({ address }) {
      const lists = await askAll('/connz');
      return nodes.find((_, at) => lists[at].connections?.some(({ ip }) => ip === address)) ?? nodes[0];
    },
    /** Isolates a server from the other servers, but not from its clients. Returns a function that ends the partition. */
    async split({ machine: one }) {
      const others = machines.filter((machine) => machine !== one);
      const all = (how) => Promise.all([one[how](others), ...others.map((other) => other[how]([one]))]);
      await all('drop');
      return () => all('pass');
    },
    close,
  };
}
