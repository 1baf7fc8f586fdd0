import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { attempt } from '../attempt.js';

const ESTABLISHED = '01';
const LISTENING = '0A';

/**
 * Whether a process has a connection on a port on which it listens. Port 0 stands for any. Only Linux exposes this: see
 * https://docs.kernel.org/networking/proc_net_tcp.html. Elsewhere it returns true.
 */
export function hasClient(pid: number, port: number): boolean {
  const tables = ['tcp', 'tcp6'].map((name) => attempt(() => readFileSync(`/proc/net/${name}`, 'latin1')));
  if (!tables[0]) return true;
  const folder = `/proc/${pid}/fd`;
  const files = new Set(
    attempt(() => readdirSync(folder))?.map((fd) => attempt(() => readlinkSync(`${folder}/${fd}`))),
  );
  const rows = tables.flatMap((table) => table?.split('\n') ?? []).map((line) => line.trim().split(/ +/));
  const portsIn = (state: string): number[] =>
    rows
      .filter((row) => row[3] === state && files.has(`socket:[${row[9]}]`))
      .map(([, address = '']) => Number.parseInt(address.slice(-4), 16));
  const listening = port ? [port] : portsIn(LISTENING);
  return portsIn(ESTABLISHED).some((each) => listening.includes(each));
}
