import { errorOf, withPool } from '../support.mjs';

const options = { resourceLimits: { maxOldGenerationSizeMb: 40 } };
const { reason } = await errorOf(withPool(options, (pool) => pool.run({ do: 'outgrow', by: 'a map' })));
console.log(reason);
