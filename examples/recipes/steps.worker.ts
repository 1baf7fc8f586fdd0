import { setTimeout } from 'node:timers/promises';
import { exposeSolver } from 'rearguard/worker';

/** Works through steps of the given durations, and reports the start of each. */
export default exposeSolver(async (durations: number[], context) => {
  for (const [step, duration] of durations.entries()) {
    context.reportProgress(step);
    await setTimeout(duration, undefined, { signal: context.signal });
  }
  return `${durations.length} steps done`;
});
