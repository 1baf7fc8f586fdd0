import { withPool } from '../support.mjs';

const options = { execArgv: ['--no-warnings'] };
console.log(await withPool(options, (pool) => pool.run({ do: 'echo', value: 1 })).catch(String));
