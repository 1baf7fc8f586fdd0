import { cleanOrder } from '../../../examples/recipes/clean-orders.ts';
import { work } from '../work.mjs';

const STEPS = Number(process.env.BENCH_STEPS);

/** The result of the added work replaces the id, so that V8 cannot skip it. */
export function cleanCostlyOrder(line) {
  const order = cleanOrder(line);
  order.id = work(order.id, STEPS);
  return order;
}
