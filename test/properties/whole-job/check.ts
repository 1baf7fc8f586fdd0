// Runs the program of a plan again and again, in virtual time, and checks the promises after each run.
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { OptionError } from 'rearguard';
import { expect, vi } from 'vitest';
import { inVirtualTime } from '../../support/fake-time.js';
import { sql } from '../../support/journaled.js';
import type { Plan } from './plan.js';
import { program } from './program.js';
import { PROMISES } from './promises.js';
import { Run } from './run.js';
import { toSketch } from './sketch.js';

const ON_ONE_LINE = { depth: Infinity, breakLength: Infinity, compact: true };

/** Returns false if the API refuses the plan at its start. Rejects if a run hangs, or breaks a promise. */
export async function check(plan: Plan): Promise<boolean> {
  const home = mkdtempSync(join(tmpdir(), 'whole-job-'));
  const runs: Run[] = [];
  try {
    while (runs.length <= plan.earlierRuns.length) {
      const run = new Run(plan, runs.length, runs.at(-1)?.nextHome ?? home);
      const earlier = [...runs];
      runs.push(run);
      const timers = await inVirtualTime(() => run.toEnd(program).then(() => vi.getTimerCount()));
      if (run.index === 0 && run.error instanceof OptionError && run.lines('started').length === 0) return false;
      expect(timers, 'nothing is left running').toBe(0);
      if (isRefusedForRegrouping(run)) break;
      run.stored = outcomesIn(join(run.nextHome, 'job'));
      for (const promise of PROMISES) promise(run, earlier);
    }
    return true;
  } catch (error) {
    (error as Error).message += `\nThe plan: ${inspect(toSketch(plan), ON_ONE_LINE)}${runs.join('')}`;
    throw error;
  } finally {
    rmSync(home, { recursive: true });
  }
}

/** The message tells the user to start again, so the plan ends here: "When batch comes before the pool". */
const isRefusedForRegrouping = ({ plan, error }: Run): boolean =>
  Boolean(plan.options.journal?.skipChangedTasks && error?.message.includes('are now grouped differently'));

/** A batch has no name, and is left out. A kill may come before the journal has its tables. */
function outcomesIn(journal: string): string[] {
  if (!existsSync(journal) || sql(journal, 'PRAGMA user_version')[0]?.[0] === 0) return [];
  const query =
    "SELECT (task ->> 'name') || iif(status = 'done', '', ' failed') AS line FROM outcomes WHERE line NOT NULL";
  return sql(journal, query).flat() as string[];
}
