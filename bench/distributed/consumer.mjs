import { SYSTEMS } from './systems.mjs';

const [system, port, size] = process.argv.slice(2);
process.on('disconnect', () => process.exit());
await SYSTEMS[system].consume(Number(port), Number(size));
process.send('ready');
