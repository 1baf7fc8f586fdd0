import { poolFor, pools } from './pools.ts';

const visit = (user: string) => poolFor(user).solver('visit').run(user);

for (let round = 0; round < 3; round++) {
  console.log(await Promise.all(['ada', 'alan', 'linus'].map(visit)));
}
await Promise.all(pools.map((pool) => pool.close()));
