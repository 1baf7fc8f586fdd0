import { rollCall } from '../support/roll-call.mjs';
import { SYSTEMS } from './systems.mjs';

const [system, port, size] = process.argv.slice(2);
process.on('disconnect', () => process.exit());
const run = await SYSTEMS[system].consume(Number(port), Number(size));
process.once('message', async () => {
  await rollCall(Number(size), run);
  process.send('answered');
});
process.send('ready');
