// A controller of rearguard that can be killed. It reports the number of each result.
import { importBuilt } from './build.mjs';

const { build, url, count, ms, leaseTimeout } = JSON.parse(process.argv[2]);
const { natsPool } = await importBuilt(build, 'nats');

function* scheduler(from) {
  for (let n = from; n < count; n++) yield { n, ms };
}

await natsPool({ connection: url, name: 'bench', scheduler, leaseTimeout }).forEach(({ n }) => void process.send(n));
process.send('completed', () => process.disconnect());
