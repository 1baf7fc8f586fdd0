// Runs one load with a new server and new clients, and prints the measurements: `child.mjs <load> <system> <scale>`.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { killOnExit } from '../../test/support/launch.mjs';
import { startNatsServer } from '../../test/support/nats/nats-server.mjs';
import { startRedis } from '../../test/support/redis-server.mjs';
import { report } from '../support/measurement.mjs';
import { startDelay } from './delay.mjs';
import { LOADS } from './loads.mjs';

const ROUND_TRIP_MS = 1;

const [loadName, system, scale] = process.argv.slice(2);
const load = LOADS.find(({ name }) => name === loadName);

/** Resolves when the client is ready, with a function that sends it a command and returns the answer. */
async function startClient(role, port) {
  const client = fork(new URL('./client.mjs', import.meta.url), [role, loadName, system, scale, port]);
  killOnExit(client);
  const crashed = once(client, 'exit').then(() => Promise.reject(new Error(`a ${role} has exited`)));
  const answer = () => Promise.race([once(client, 'message'), crashed]).then(([message]) => message);
  await answer();
  return (command) => {
    client.send(command);
    return answer();
  };
}

async function measure(port) {
  const machines = await Promise.all(Array.from({ length: load.machines }, () => startClient('machine', port)));
  const caller = await startClient('caller', port);
  const askAll = (command) => Promise.all([caller, ...machines].map((ask) => ask(command)));

  await askAll('startClocks');
  const { count, ms } = await caller('runTasks');
  const usages = await askAll('readUsage');

  const totalCpuMs = usages.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  return {
    taskUs: (1_000 * ms) / count,
    taskCpuUs: (1_000 * totalCpuMs) / count,
    peakMb: Math.max(...usages.map(({ peakMb }) => peakMb)),
  };
}

// `remote` does not persist its tasks, so Redis does not have to either.
const server = await (system === 'bullmq' ? startRedis({ appendonly: 'no' }) : startNatsServer());
const port = await startDelay(server.port, ROUND_TRIP_MS);
report(await measure(port).finally(() => server.close()));
