// One nats-server, or a cluster, with each server on a machine of its own.
import { setTimeout as pause } from 'node:timers/promises';
import { startNatsServer } from '../../../test/support/nats/nats-server.mjs';

const MONITOR = 8222;
const JOIN_MS = 20_000;

export async function startServers(machines, starts = 4) {
  const routes = machines.map(({ address }) => `"nats://${address}:6222"`).join(', ');
  const nodes = [];
  const close = () => Promise.all(nodes.map((node) => node.close()));
  const askAll = (path) => Promise.all(machines.map((machine) => machine.ask(MONITOR, path)));
  const streams = async () =>
    (await askAll('/jsz?accounts=true&streams=true')).map(({ account_details: accounts = [] }) =>
      accounts.flatMap(({ stream_detail: own = [] }) => own),
    );

  /** Whether any one server may fail: all are healthy, and the leader counts the others as up to date. */
  async function isWhole() {
    if (machines.length === 1) return true;
    if ((await askAll('/healthz')).some(({ status }) => status !== 'ok')) return false;
    const counted = ({ meta_cluster: meta }) => meta?.replicas?.filter(({ current }) => current).length;
    return (await askAll('/jsz')).some((view) => counted(view) === machines.length - 1);
  }

  async function becomesWhole() {
    for (const until = performance.now() + JOIN_MS; performance.now() < until; await pause(500))
      if (await isWhole()) return true;
    return false;
  }

  try {
    // Of servers that start at once, nats-server 2.10.27 may leave one out for good.
    for (const { name, address: host, prefix } of machines) {
      const cluster = `cluster { name: chaos, listen: "${host}:6222", routes: [${routes}] }`;
      const config = `server_name: ${name}\n${machines.length > 1 ? cluster : ''}`;
      nodes.push(await startNatsServer({ host, prefix, port: 4222, monitorPort: MONITOR, config }));
    }
    if (!(await becomesWhole())) {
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
    becomesWhole,
    /** The index of the server that leads one of the streams. `share`, from 0 to 1, chooses the stream. */
    async leader(share) {
      const leaders = (await streams()).flatMap((own, at) =>
        own.filter(({ cluster }) => cluster?.leader === machines[at].name).map(() => at),
      );
      return leaders[Math.floor(share * leaders.length)] ?? 0;
    },
    /** The index of the server to which a process on this machine is connected. */
    async serving({ address }) {
      const lists = await askAll('/connz');
      return Math.max(
        0,
        lists.findIndex(({ connections }) => connections?.some(({ ip }) => ip === address)),
      );
    },
    /** Cuts a server off from the others, but not from its clients. Returns what heals that. */
    async split(at) {
      const [one, others] = [machines[at], machines.toSpliced(at, 1)];
      const all = (how) => Promise.all([one[how](others), ...others.map((other) => other[how]([one]))]);
      await all('drop');
      return () => all('pass');
    },
    close,
  };
}
