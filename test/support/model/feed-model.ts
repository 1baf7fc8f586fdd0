import type { FeedScript } from './script.js';

/** One stream of tasks: its source, its consumer, and its state in the quorum. */
export interface FeedModel {
  readonly id: number;
  readonly script: FeedScript;
  phase: 'new' | 'open' | 'ended';
  /** Number of tasks that the source has delivered, number of tasks still requested, and whether it may continue. */
  delivered: number;
  credits: number;
  source: 'open' | 'finished' | 'closed';
  member: 'busy' | 'stopped' | undefined;
  /** Results that the consumer has not taken. */
  backlog: number;
  /** Failed tasks of which the consumer has not heard. */
  untold: number;
  /** Every outcome was delivered. */
  isOver: boolean;
  cut: boolean;
  cancelsLeft: number;
  /** Results that wait for results of earlier tasks. By `seq`: their number, and whether there will be no more. Replaced, never changed. */
  early: ReadonlyMap<number, { readonly count: number; readonly isOver: boolean }>;
  /** `seq` of the first task without an outcome. */
  turn: number;
  /** Number of results that have reached the consumer. */
  taken: number;
}

export function feedModel(id: number, script: FeedScript): FeedModel {
  return {
    id,
    script,
    phase: 'new',
    delivered: 0,
    credits: 0,
    source: 'open',
    member: undefined,
    backlog: 0,
    untold: 0,
    isOver: false,
    cut: false,
    cancelsLeft: script.taskCancels,
    early: new Map(),
    turn: 0,
    taken: 0,
  };
}
