import { withPool } from '../support.mjs';

console.log(await withPool({}, (pool) => pool.run({ do: 'echo', value: 1 })).catch(String));
