// Turns a drawn plan into a program that keeps the rules of the guides. Each rule here needs a sentence of the docs, or
// makes a choice reachable. None may hide a fault. Conflicts that the API refuses are left in, apart from the frequent
// ones, which would waste most plans.
import { pageIn } from './plain-loop.js';
import {
  addsToOutput,
  handlesFailures,
  hasEarlierJournal,
  isFromBroker,
  isPart,
  type Page,
  type Plan,
} from './plan.js';

export function followGuides(given: Plan): Plan {
  const plan = structuredClone(given);
  for (const rule of [fitSource, fitJournal, fitOptions, fitMend, fitPages, fitRuns, fitEnd]) rule(plan);
  return plan;
}

function fitSource(plan: Plan): void {
  const { options } = plan;
  if (plan.source === 'polling') {
    // Only `distinct` keeps a polled row from running twice.
    Object.assign(options, { distinct: true, onOutcome: undefined });
    plan.batch = undefined;
    if (options.journal) Object.assign(options.journal, { id: true, incremental: undefined });
    if (isFromBroker(plan)) plan.source = 'fromDemand';
  }
  if (plan.batch) {
    // A batch has the id of its first row. Which rows share its value of `distinct` or its key would depend on timing.
    plan.input = [...new Set(plan.input)];
    Object.assign(options, { distinct: undefined, key: undefined });
    if (options.journal) options.journal.id = true;
  }
}

function fitJournal(plan: Plan): void {
  const { journal } = plan.options;
  if (!journal) return;
  if (hasEarlierJournal(plan)) journal.id = true;
  if (!journal.id) {
    Object.assign(journal, { duplicateIds: undefined, incremental: undefined });
    plan.isInFunction = true;
  }
  if (isPart(plan) || (plan.batch && journal.replay === 'none')) journal.incremental = undefined;
  // The result of a message is replayed only if the message comes again.
  if (isFromBroker(plan) && isPart(plan)) journal.replay = 'none';
  // A crash can hit a worker while it stops, which counts as a failed `teardown`.
  if (plan.earlierRuns.some(({ crashes }) => crashes.length > 0)) journal.force = true;
}

function fitOptions(plan: Plan): void {
  const { options } = plan;
  const { journal } = options;
  if (!options.key) options.perKey = undefined;
  if (options.ordered) options.priority = undefined;
  if (options.onOutcome || journal?.incremental || isFromBroker(plan)) options.distinct = undefined;
  const needsUniqueIds = journal?.id && (journal.duplicateIds ?? 'error') === 'error' && !options.distinct;
  if (needsUniqueIds) plan.input = [...new Set(plan.input)];
  if (plan.api !== 'solveWith(pool)') plan.neighbour = undefined;
}

function fitMend(plan: Plan): void {
  const { mend } = plan;
  const { journal, distinct } = plan.options;
  if (!mend) return;
  // A correction needs a journal that compares tasks, and a removal one that does not count them.
  const isNoticed = mend.how === 'removed' ? journal?.id : !journal?.skipChangedTasks && !isFromBroker(plan);
  const isEmptied = plan.input.every((name) => pageIn(name) === mend.page);
  if ((journal && !isNoticed) || hasEarlierJournal(plan) || isEmptied) {
    plan.mend = undefined;
    return;
  }
  mend.from = Math.min(mend.from, plan.earlierRuns.length) as typeof mend.from;
  (plan.pages[mend.page] as Page).fails = 'always';
  // Otherwise timing would decide whether the mended task runs, or a link to its page.
  for (const page of distinct ? plan.pages : []) page.links = page.links.filter((link) => link !== mend.page);
}

function fitPages(plan: Plan): void {
  const { options } = plan;
  const needsOneResult = plan.batch || isFromBroker(plan) || (options.onOutcome && !options.processResult);
  for (const page of plan.pages) {
    if (!plan.hasLinks || options.journal?.incremental || plan.batch) page.links = [];
    if (needsOneResult) page.rows = undefined;
    if (!options.timeout || !page.fails || page.fails === 'with Retry-After') page.failsBy = 'throwing';
    if (!options.retry && page.fails === 'once') page.fails = 'always';
  }
}

function fitRuns(plan: Plan): void {
  const { journal, processResult, onOutcome, onProgress } = plan.options;
  for (const run of plan.earlierRuns) {
    const { on, how } = run.stop;
    const hasCallbacks = processResult || onOutcome || onProgress;
    const isReached = { save: true, solve: how !== 'throw', read: plan.source !== 'array', callback: hasCallbacks }[on];
    if (!isReached) run.stop.on = 'save';
    // The earlier journal identifies its tasks by position.
    if (hasEarlierJournal(plan) || !journal?.id) run.isReversed = undefined;
    if (hasEarlierJournal(plan) || !journal?.incremental) run.edited = undefined;
  }
}

function fitEnd(plan: Plan): void {
  const { journal, outcomes } = plan.options;
  const needsSaveWith = addsToOutput(plan) || isFromBroker(plan) || isPart(plan);
  if (needsSaveWith && !plan.consumer.startsWith('saveWith')) plan.consumer = 'saveWith';
  // A failure that was saved as an outcome does not come again, so only a journal of its own can retry it.
  const isSaved = isPart(plan) && outcomes;
  const retriesFailed = journal
    ? (journal.retryFailed || journal.incremental) && !(isSaved && isFromBroker(plan))
    : !isSaved;
  // The last run must be able to succeed.
  if (!handlesFailures(plan)) plan.endsOutage = true;
  else if (!retriesFailed) plan.endsOutage = undefined;
}
