// Checks a run from the lines that its processes wrote.
import { judgeDispatch } from './judge-dispatch.mjs';
import { isOrdered, outcomesOf, taskOf } from './workload.mjs';

/**
 * `complaints` is empty if every promise was kept.
 * `again` counts outcomes that a later controller received again. That is allowed for the last ones before a kill.
 */
export function judge(settings, { results, attempts, dispatch, status }) {
  const expected = new Set(Array.from({ length: settings.tasks }, (_, n) => outcomesOf(taskOf(n, settings))).flat());
  const lives = [];
  for (const [life, outcome] of results.map((line) => line.split(' '))) {
    lives[life] ??= [];
    lives[life].push(outcome);
  }
  const seen = new Set(lives.flat());
  const keys = checkKeys(settings.features.includes('key') ? attempts : []);
  const found = {
    lost: [...expected].filter((outcome) => !seen.has(outcome)),
    wrong: [...seen].filter((outcome) => !expected.has(outcome)),
    doubled: lives.flatMap((own, life) => doubledIn(own, new Set(lives.slice(life + 1).flat()))),
    misordered: [
      ...[...lives, [...seen]].flatMap((own = []) => misorderedIn(own, isOrdered(settings))),
      ...keys.overtaken,
    ],
    overlapping: keys.overlapping,
    ...judgeDispatch(settings, dispatch),
  };
  const complaints = Object.entries(found)
    .filter(([, list]) => list.length > 0)
    .map(([what, list]) => `${list.length} ${what}: ${list.slice(0, 5).join(', ')}`);
  for (const [count, suffix] of Object.entries({ done: '/0', failed: '/failed' })) {
    const wanted = [...expected].filter((outcome) => outcome.endsWith(suffix)).length;
    if (status && status[count] !== wanted) complaints.push(`status$ counts ${status[count]} ${count} of ${wanted}`);
  }
  return { complaints, found, again: results.length - seen.size };
}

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
  const killed = new Set();
  const running = new Map();
  const latest = new Map();
  for (const [what, host, id, key] of attempts.map((line) => line.split(' '))) {
    const other = running.get(key);
    if (what === 'killed') killed.add(host);
    if (what === 'end' && other?.host === host) running.delete(key);
    if (what !== 'begin') continue;
    if (other && !killed.has(other.host)) overlapping.push(`${id} beside ${other.id}`);
    running.set(key, { host, id });
    if (isChild(id)) continue;
    if (Number(id) < latest.get(key)) overtaken.push(`${id} began after ${latest.get(key)}`);
    latest.set(key, Number(id));
  }
  return { overlapping, overtaken };
}

const isChild = (id) => /[ab]$/.test(id);
