// Checks a run from the lines that its processes wrote.
import { judgeDispatch } from './judge-dispatch.mjs';
import { outcomesOf, SHARED_CONCURRENCY, taskOf } from './workload.mjs';

/**
 * `complaints` is empty if every promise was kept.
 * `again` counts outcomes that a later controller received again. That is allowed for the last ones before a kill.
 */
export function judge(settings, { results, attempts, dispatch, status }) {
  const expected = expectedOf(settings);
  const lives = [];
  for (const [life, outcome] of results.map((line) => line.split(' '))) {
    lives[life] ??= [];
    lives[life].push(outcome);
  }
  const seen = new Set(lives.flat());
  const has = (feature) => settings.features.includes(feature);
  const keys = checkKeys(has('key') ? attempts : []);
  const found = {
    ...compare(expected, seen),
    doubled: lives.flatMap((own, life) => doubledIn(own, new Set(lives.slice(life + 1).flat()))),
    misordered: [...[...lives, [...seen]].flatMap((own = []) => misorderedIn(own, has('ordered'))), ...keys.overtaken],
    overlapping: keys.overlapping,
    crowded: has('shared') ? crowdedIn(attempts) : [],
    ...judgeDispatch(settings, dispatch),
  };
  const complaints = complaintsOf(found);
  for (const [count, suffix] of Object.entries({ done: '/0', failed: '/failed' })) {
    const wanted = [...expected].filter((outcome) => outcome.endsWith(suffix)).length;
    if (status && status[count] !== wanted) complaints.push(`status$ counts ${status[count]} ${count} of ${wanted}`);
  }
  return { complaints, again: results.length - seen.size };
}

/** The queue promises each outcome at least once, in any order. */
export function judgeQueue(settings, results) {
  const seen = new Set(results.map((line) => line.split(' ')[1]));
  return { complaints: complaintsOf(compare(expectedOf(settings), seen)), again: results.length - seen.size };
}

const expectedOf = (settings) =>
  new Set(Array.from({ length: settings.tasks }, (_, n) => outcomesOf(taskOf(n, settings))).flat());

const compare = (expected, seen) => ({
  lost: [...expected].filter((outcome) => !seen.has(outcome)),
  wrong: [...seen].filter((outcome) => !expected.has(outcome)),
});

const complaintsOf = (found) =>
  Object.entries(found)
    .filter(([, list]) => list.length > 0)
    .map(([what, list]) => `${list.length} ${what}: ${list.slice(0, 5).join(', ')}`);

/** What one controller got twice, and what later ones got again although it was before this one's last checkpoint. */
function doubledIn(own, later) {
  const once = new Set();
  const checkpoint = own.findLastIndex((outcome) => !later.has(outcome));
  return own.filter((outcome, at) => once.size === once.add(outcome).size || (at < checkpoint && later.has(outcome)));
}

/** The values of one task are always in order. With `ordered`, so are the tasks of the scheduler, and a child follows its parent. */
function misorderedIn(outcomes, ordered) {
  const lastValue = new Map();
  let reached = 0;
  return outcomes.filter((outcome) => {
    const [id, value] = outcome.split('/');
    if (value === 'failed') return false;
    const isLate = Number(value) < lastValue.get(id) || (ordered && Number(id) < reached);
    lastValue.set(id, Number(value));
    reached = Math.max(reached, isChild(id) ? Number.parseInt(id, 10) + 1 : Number(id));
    return isLate;
  });
}

/** Tasks of one key run one at a time, and in the order of the scheduler. */
function checkKeys(attempts) {
  const [overlapping, overtaken] = [[], []];
  const latest = new Map();
  for (const { id, key, beside } of begunIn(attempts)) {
    const other = beside.find((attempt) => attempt.key === key);
    if (other) overlapping.push(`${id} beside ${other.id}`);
    if (isChild(id)) continue;
    if (Number(id) < latest.get(key)) overtaken.push(`${id} began after ${latest.get(key)}`);
    latest.set(key, Number(id));
  }
  return { overlapping, overtaken };
}

const crowdedIn = (attempts) =>
  begunIn(attempts)
    .filter(({ beside }) => beside.length >= SHARED_CONCURRENCY)
    .map(({ id, beside }) => `${id} beside ${beside.length} others`);

/** Each attempt, with those that ran when it began. A host is passed over from `away` to `back`: it cannot know that its tasks went to others. */
function begunIn(attempts) {
  const away = new Set();
  const begun = [];
  let running = [];
  for (const [what, host, id, key, run] of attempts.map((line) => line.split(' '))) {
    if (what === 'back') away.delete(host);
    if (what === 'away') away.add(host);
    const isOver = (other) => what === 'away' || (what === 'end' && other.id === id && other.run === run);
    running = running.filter((other) => other.host !== host || !isOver(other));
    if (what !== 'begin' || away.has(host)) continue;
    begun.push({ id, key, beside: running });
    running = [...running, { host, id, key, run }];
  }
  return begun;
}

const isChild = (id) => /[ab]$/.test(id);
