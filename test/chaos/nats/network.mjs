// Machines as network namespaces, each with a cable to one bridge. The bridge has a separate namespace, so the real
// network is never touched. A namespace has no name: a process holds it, which ends with this one however that ends.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';

const NEEDS =
  'partitions need Linux with ip (apt-get install iproute2), unshare and nsenter (util-linux), and either root or user namespaces (unshare -Urn true)';
const NOBODY = '02:00:00:00:00:ff';
const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` };

/** Machines that share the loopback interface. They need no privileges, but cannot be partitioned. */
export function loopback(names) {
  const address = '127.0.0.1';
  const ask = (port, path) =>
    fetch(`http://${address}:${port}${path}`)
      .then((response) => response.json())
      .catch(() => ({}));
  const machines = Object.fromEntries(names.map((name) => [name, { name, address, prefix: [], ask }]));
  return { machines, close: () => undefined };
}

/** Returns a machine for each name. `prefix` is what to put before a command to run it there. */
export async function openNetwork(names) {
  const holders = [];
  let asUser = [];
  const enter = ({ pid }) => ['nsenter', '--target', `${pid}`, ...asUser, '--net', '--'];
  const close = () => Promise.all(holders.map((holder) => holder.kill('SIGKILL') && once(holder, 'exit')));

  async function hold(...command) {
    // `cat` ends when its input does.
    const holder = spawn(command[0], [...command.slice(1), 'sh', '-c', 'echo; exec cat'], { env });
    await new Promise((resolve, reject) => {
      let output = '';
      holder.stderr.on('data', (text) => {
        output += text;
      });
      holder.stdout.once('data', resolve);
      holder.once('error', reject).once('close', () => reject(new Error(output.trim())));
    });
    holders.push(holder);
    return holder;
  }

  try {
    const hub = await hold('unshare', '--net').catch(() => {
      asUser = ['--user', '--preserve-credentials'];
      return hold('unshare', '--map-root-user', '--net');
    });
    const ip = (holder, ...lines) => run([...enter(holder), 'ip', '-batch', '-'], `${lines.join('\n')}\n`);
    await ip(hub, 'link add name hub up type bridge');
    const hosts = names.map((name, at) => ({ name, address: `10.0.0.${at + 1}`, mac: `02:00:00:00:00:${10 + at}` }));
    const machines = await Promise.all(
      hosts.map(async ({ name, address, mac }) => {
        const holder = await hold(...enter(hub), 'unshare', '--net');
        const plug = `link set dev ${name} master hub up`;
        await ip(hub, `link add name ${name} type veth peer name eth0 address ${mac} netns ${holder.pid}`, plug);
        const neighbour = (other, to = other.mac) =>
          `neighbour replace ${other.address} lladdr ${to} dev eth0 nud permanent`;
        await ip(
          holder,
          'link set dev lo up',
          'link set dev eth0 up',
          `address add ${address}/24 dev eth0`,
          // Otherwise ARP would fail behind a partition, and tell the sender of it.
          ...hosts.map((other) => neighbour(other)),
        );
        return {
          name,
          address,
          mac,
          prefix: enter(holder),
          /** Silently drops all packets to and from the machine, while its link stays up. */
          cut: () => ip(hub, `link set dev ${name} nomaster`),
          heal: () => ip(hub, plug),
          /** Blocks or unblocks the traffic from this machine to the given ones. */
          drop: (others) => ip(holder, ...others.map((other) => neighbour(other, NOBODY))),
          pass: (others) => ip(holder, ...others.map((other) => neighbour(other))),
          /** The JSON that a port of this machine serves, or `{}`. */
          ask: (port, path) =>
            run([...enter(holder), 'bash', '-c', GET, address, `${port}`, path])
              .then(({ stdout }) => JSON.parse(stdout.slice(stdout.indexOf('\r\n\r\n'))))
              .catch(() => ({})),
        };
      }),
    );
    return { machines: Object.fromEntries(machines.map((machine) => [machine.name, machine])), close };
  } catch (cause) {
    await close();
    throw new Error(`${NEEDS}: ${cause.message}`, { cause });
  }
}

const GET = 'exec 3<>"/dev/tcp/$0/$1" && printf "GET %s HTTP/1.0\\r\\n\\r\\n" "$2" >&3 && exec cat <&3';

function run([command, ...args], input) {
  const done = promisify(execFile)(command, args, { env, timeout: 20_000 });
  done.child.stdin.on('error', () => undefined).end(input);
  return done;
}
