// Checks rates and priorities from the lines `LIFE queued ID` and `LIFE sent ID KEY MS QUEUED_AT` of the controllers.
import { optionsOf } from './workload.mjs';

/** Waiting for a second makes up for one level of priority. Tasks that were queued within this time rank by priority. */
const SAME_AGE_MS = 500;

export function judgeDispatch(settings, lines) {
  const { rate, perKey, priority } = optionsOf(settings);
  const events = lines.map((line, at) => {
    const [life, what, id, key, ms, queuedAt] = line.split(' ');
    return { at, life, what, id, key: perKey ? key : id, ms: Number(ms), queuedAt: Number(queuedAt) };
  });
  // What a controller hands out after it was cut off for good reaches nobody.
  const cutAt = new Map(events.filter(({ what }) => what === 'replaced').map(({ life, at }) => [life, at]));
  const sent = events.filter(({ what, life, at }) => what === 'sent' && !(at > cutAt.get(life)));
  return {
    early: [...earlyIn(sent, rate), ...groups(sent, 'key').flatMap((own) => earlyIn(own, perKey?.rate))],
    outranked: priority ? groups(events, 'life').flatMap((own) => outrankedIn(own, priority)) : [],
  };
}

/** A rate holds over all controllers of the run. Their clocks are exact to a millisecond. */
const earlyIn = (sent, rate) =>
  sent.filter(({ ms }, at) => rate && ms - sent[at - rate.limit]?.ms < rate.perMs - 1).map(({ id }) => id);

/** Only the first task of a key is sure to have been ready all the time that it was queued. */
function outrankedIn(events, priority) {
  const queued = new Map(events.filter(({ what }) => what === 'queued').map(({ id, at }) => [id, at]));
  const sent = events.filter(({ what }) => what === 'sent');
  const firstOfEach = (name) => groups(sent, name).map(([first]) => first);
  const fresh = firstOfEach('id');
  return firstOfEach('key').flatMap((urgent) =>
    fresh
      .filter(({ at }) => at > queued.get(urgent.id) && at < urgent.at)
      .filter((other) => priority(other) < priority(urgent) && urgent.queuedAt - other.queuedAt < SAME_AGE_MS)
      .map(({ id }) => `${id} went before ${urgent.id}`),
  );
}

function groups(events, name) {
  const byName = new Map(events.map((event) => [event[name], []]));
  for (const event of events) byName.get(event[name]).push(event);
  return [...byName.values()];
}
