import { type Remote, wrap } from 'comlink';
import { exposeSolver } from 'rearguard/worker';
import type { Api } from './call-main.ts';

let channel: InstanceType<typeof BroadcastChannel>;
// Keep the proxy for as long as the worker lives, because all workers share one connection.
let main: Remote<Api>;

function setup(channelName: string) {
  channel = new BroadcastChannel(channelName);
  main = wrap<Api>(channel);
}

async function total(order: string[]) {
  const prices = await Promise.all(order.map((item) => main.priceOf(item)));
  return prices.reduce((sum, price) => sum + price, 0);
}

export default exposeSolver(total, { setup, teardown: () => channel.close() });
