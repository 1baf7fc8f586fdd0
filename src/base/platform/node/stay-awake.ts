// Waking a sleeping thread costs more than a small call does. So a thread that has sent a message keeps its event loop
// turning for a moment, in case the answer comes at once. It still handles all other events meanwhile.

import { setImmediate } from '../../../utils/timers.js';
import { outsideZone } from '../../../utils/zones.js';

/** An idle loop makes this many turns in about 0.1 ms. Counting turns needs no clock, which a test may have frozen. */
const TURNS = 64;
/** After repeated misses, a thread stays awake only once in this many messages. */
const MAX_NAPS = 1023;

/** The turns that are left of the present wait. */
let turns = 0;
let isTurning = false;
/** The number of messages after which the thread will sleep as usual. */
let naps = 0;
/** The naps that the last miss cost. */
let penalty = 0;

/** Must be called after a message is sent. Keeps the event loop turning, as long as that usually meets the answer. */
export function stayAwake(): void {
  if (naps > 0) {
    naps--;
    return;
  }
  turns = TURNS;
  if (!isTurning) outsideZone(() => setImmediate(turn));
  isTurning = true;
}

/** Must be called when a message arrives. */
export function noteAnswer(): void {
  if (turns > 0) penalty >>= 1;
  turns = 0;
}

/** Must be called when a thread begins to end. Its own turns would look like work that it is safe to cut off. */
export function stopStayingAwake(): void {
  turns = 0;
  naps = Infinity;
}

function turn(): void {
  if (turns > 0 && --turns === 0) {
    penalty = Math.min(MAX_NAPS, penalty * 2 + 1);
    naps = penalty;
  }
  isTurning = turns > 0;
  if (isTurning) setImmediate(turn);
}
