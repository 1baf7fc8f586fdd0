import { poolFor, pools } from './pools.ts';

for (const user of ['ada', 'alan', 'linus']) await poolFor(user).solver('visit').run(user);

// Each pool has one worker. In a larger pool, one worker could take several of these calls.
console.log(await Promise.all(pools.map((pool) => pool.solver('users').run(undefined))));
await Promise.all(pools.map((pool) => pool.close()));
