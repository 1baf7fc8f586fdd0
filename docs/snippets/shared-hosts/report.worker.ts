import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (pages: number, { report, signal }) => {
  for (let page = 1; page <= pages; page++) {
    await setTimeout(50, undefined, { signal });
    report(page);
  }
  return `report ${randomUUID()}`;
});
