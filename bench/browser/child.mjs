// Runs one load with one pool and prints the measurements: `child.mjs <load> <pool> <scale>`.
import { startChromium } from './chromium.mjs';
import { LOADS } from './loads.mjs';
import { serveSite } from './site.mjs';

const [load, pool, scale] = process.argv.slice(2);
const options = { scale: Number(scale) };

const site = await serveSite(
  pool,
  LOADS.find(({ name }) => name === load),
);
const chromium = startChromium();
try {
  const page = await chromium.open(site.url);
  await page.evaluate(`globalThis.run = await (await import('/loads.js')).${load}(${JSON.stringify(options)})`);
  await chromium.waitUntilIdle();

  const cpuBefore = await page.mainThreadCpuMs();
  const measured = await page.evaluate('run()');
  const mainMs = (await page.mainThreadCpuMs()) - cpuBefore;
  console.log(JSON.stringify({ ...measured, mainMs, ...(load === 'start' && site.sizes()) }));
  await page.evaluate(`(await import('/loads.js')).callRoll()`);
} finally {
  await chromium.close();
  site.close();
}
