// Compares the speed of rearguard with other pools and with code written by hand, on loads of numbers.
//   npm run bench -- [--all | --loads tiny,10us] [--only rearguard,hand] [--before FOLDER] [--rounds 5] [--quick] [--json] [--save FILE] [--list]
import { briefOf } from './brief.mjs';
import { choose } from './choose.mjs';
import { compare } from './compare.mjs';
import { LOADS } from './loads/index.mjs';
import { TARGETS } from './targets.mjs';

export async function speed(args) {
  const plan = choose(args, LOADS, { all: { type: 'boolean' } });
  if (!plan) return;
  const isBrief = !plan.own.all && plan.own.loads === undefined;
  await compare(isBrief ? { ...plan, loads: briefOf(plan) } : plan, TARGETS);
}
