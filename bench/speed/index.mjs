// Compares the speed of rearguard with other pools and with code written by hand.
//   npm run bench -- [--loads tiny,10us] [--only rearguard,hand] [--before FOLDER] [--rounds 5] [--quick] [--json] [--save FILE] [--list]
import { choose } from './choose.mjs';
import { compare } from './compare.mjs';
import { LOADS } from './loads/index.mjs';
import { TARGETS } from './targets.mjs';

export async function speed(args) {
  const plan = choose(args, LOADS);
  if (plan) await compare(plan, TARGETS);
}
