import { setFlagsFromString } from 'node:v8';
import { withPool } from '../support.mjs';

setFlagsFromString('--max-old-space-size=100');

process.on('warning', ({ code, message }) => console.log(`${code}: ${message}`));
const options = { resourceLimits: { maxOldGenerationSizeMb: 200 } };
await withPool(options, (pool) => pool.run({ do: 'echo', value: 1 }));
