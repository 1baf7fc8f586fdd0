// The process of the caller or of one machine: `client.mjs <caller or machine> <load> <system> <scale> <port>`.
// It answers each message of its parent with the result of the command of that name.
import { startClocks } from '../support/measurement.mjs';
import { LOADS } from './loads.mjs';
import { SYSTEMS } from './systems.mjs';

const [role, loadName, system, scale, port] = process.argv.slice(2);
const load = LOADS.find(({ name }) => name === loadName);
const makeTasks = (length) => Array.from({ length }, (_, at) => load.task(at));

async function startCaller() {
  const solve = await SYSTEMS[system].connect(Number(port), load);
  await solve(makeTasks(4 * load.machines * load.slots));
  const count = Math.ceil(load.count * Number(scale));
  const tasks = makeTasks(count);
  return {
    async runTasks() {
      const start = performance.now();
      await solve(tasks);
      return { count, ms: performance.now() - start };
    },
  };
}

process.on('disconnect', () => process.exit());

let readClocks;
const commands = {
  startClocks() {
    readClocks = startClocks();
  },
  readUsage: () => ({ cpuMs: readClocks().cpuMs, peakMb: process.resourceUsage().maxRSS / 1024 }),
};
if (role === 'caller') Object.assign(commands, await startCaller());
else await SYSTEMS[system].serve(Number(port), load);

process.on('message', async (command) => process.send((await commands[command]()) ?? 'done'));
process.send('ready');
