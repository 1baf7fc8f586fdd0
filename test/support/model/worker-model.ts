import type { MemberState } from '../../../src/base/contract/quorum.js';
import type { WorkerPhase } from '../../../src/workers/worker-slot.js';
import type { TaskScript } from './script.js';

/** A lease on its way between ledger and worker. */
export interface Held {
  readonly lease: number;
  readonly task: number;
  readonly attempt: number;
  readonly suspect: boolean;
  /** The worker was told to give the task up. */
  readonly told: boolean;
  readonly script: TaskScript;
  /** Results that were sent, results that may be sent, and results skipped because those of an earlier attempt were delivered. */
  readonly sent: number;
  readonly credit: number;
  readonly skips: number;
  /** This run ends in a `RetryAfterError`. */
  readonly rests?: boolean;
}

export interface Answer extends Held {
  readonly failed: boolean;
}

export type Down =
  | { readonly type: 'tasks'; readonly held: readonly Held[] }
  | { readonly type: 'abort'; readonly leases: readonly number[] }
  | { readonly type: 'return'; readonly count: number }
  | { readonly type: 'credit'; readonly lease: number; readonly until: number }
  | { readonly type: 'stop' };

export type Outcomes = { readonly type: 'outcomes'; readonly answers: readonly Answer[]; readonly idle: boolean };

/** Frames from a worker. The last one tells how its thread ended. */
export type Up =
  | { readonly type: 'ready' | 'stopped' | 'exited' }
  | Outcomes
  | { readonly type: 'part'; readonly lease: number; readonly from: number }
  | { readonly type: 'returned'; readonly held: readonly Held[] }
  | {
      readonly type: 'lost';
      readonly running: readonly number[] | undefined;
      readonly atStart: boolean;
      /** The link was told to terminate the worker. */
      readonly asked: boolean;
    };

/**
 * A worker as `src/worker` implements it and as its crew sees it, with the frames on the way in both directions. Steps
 * replace what they change, so `{ ...worker }` is a copy.
 */
export interface WorkerModel {
  readonly id: number;
  readonly place: number;
  /** State in the quorum; undefined once the worker is removed from it. */
  member: MemberState | undefined;
  /** The link has not reported its end yet. */
  linked: boolean;
  /** Phase as the crew sees it. */
  crew: WorkerPhase;
  inHand: number;
  overdue: boolean;
  retired: boolean;
  /** The worker is being terminated because of a task. */
  ending: boolean;
  /** The link was told to terminate the worker. */
  killed: boolean;
  /** Actual phase of the thread. */
  phase: 'starting' | 'working' | 'gone';
  stopAsked: boolean;
  idle: boolean;
  down: readonly Down[];
  pending: readonly Held[];
  running: readonly Held[];
  outbox: readonly Answer[];
  up: readonly Up[];
  /** Tasks that a lost worker had not begun, as its shared memory still shows. */
  remains: readonly Held[];
}

export function workerModel(id: number, place: number): WorkerModel {
  return {
    id,
    place,
    member: 'starting',
    linked: true,
    crew: 'starting',
    inHand: 0,
    overdue: false,
    retired: false,
    ending: false,
    killed: false,
    phase: 'starting',
    stopAsked: false,
    idle: true,
    down: [],
    pending: [],
    running: [],
    outbox: [],
    up: [],
    remains: [],
  };
}

/** Whether an attempt does not end by itself. */
export const hangs = ({ attempt, script }: Held): boolean => attempt <= script.hangs;

/** Whether the attempt can end in its current state. */
export const canEnd = (held: Held): boolean =>
  held.told ? !held.script.deaf : !hangs(held) && (left(held) === 0 || fails(held));

/** Number of results still to send. A single result that comes with the answer does not count. */
const left = ({ script, sent, skips }: Held): number => (script.results ?? 0) - sent - skips;

export const fails = (held: Held): boolean => hangs(held) || held.attempt <= held.script.failures;

/** Whether the next result may be sent. */
export const canGive = (held: Held): boolean => !held.told && left(held) > 0 && held.sent < held.credit;

/** Whether it makes a difference to the task to be told to give up. */
export const heeds = (held: Held): boolean => hangs(held) || held.script.deaf || left(held) > 0;

/** `setup` has run. */
export function boot(worker: WorkerModel): void {
  worker.phase = 'working';
  worker.up = [...worker.up, { type: 'ready' }];
  leaveWhenTold(worker);
}

/** Delivers the next frame to the worker. */
export function arrive(worker: WorkerModel, concurrency: number): void {
  const [frame, ...rest] = worker.down;
  worker.down = rest;
  if (frame?.type === 'stop') {
    worker.stopAsked = true;
    leaveWhenTold(worker);
  } else if (frame?.type === 'abort') {
    giveUp(worker, frame.leases);
  } else if (frame?.type === 'return') {
    const kept = Math.max(0, worker.pending.length - frame.count);
    worker.up = [...worker.up, { type: 'returned', held: worker.pending.slice(kept) }];
    worker.pending = worker.pending.slice(0, kept);
  } else if (frame?.type === 'credit') {
    allow(worker, frame.lease, frame.until);
  } else if (frame) {
    worker.pending = [...worker.pending, ...frame.held];
    worker.idle = false;
    begin(worker, concurrency);
  }
}

/** Tells the worker to give up these leases. Leases that are still on the way are told by a frame. */
export function giveUp(worker: WorkerModel, leases: readonly number[]): void {
  const tell = (held: Held): Held => (leases.includes(held.lease) ? { ...held, told: true } : held);
  worker.running = worker.running.map(tell);
  worker.pending = worker.pending.map(tell);
}

function allow(worker: WorkerModel, lease: number, until: number): void {
  const raise = (held: Held): Held => (held.lease === lease ? { ...held, credit: Math.max(held.credit, until) } : held);
  worker.running = worker.running.map(raise);
  worker.pending = worker.pending.map(raise);
}

/** A running task sends a result. */
export function give(worker: WorkerModel, place: number): void {
  const held = worker.running[place];
  if (!held) return;
  worker.running = worker.running.map((each) => (each === held ? { ...held, sent: held.sent + 1 } : each));
  worker.up = [...worker.up, { type: 'part', lease: held.lease, from: held.sent }];
}

/** A running task ends. Its outcome is sent at the latest when no task is running any more. */
export function finish(worker: WorkerModel, place: number, concurrency: number): void {
  const held = worker.running[place];
  if (!held) return;
  worker.running = worker.running.filter((_, i) => i !== place);
  worker.outbox = [...worker.outbox, { ...held, failed: fails(held) || !!held.rests || (held.told && left(held) > 0) }];
  begin(worker, concurrency);
  if (worker.running.length > 0) return;
  worker.idle = true;
  flush(worker);
  leaveWhenTold(worker);
}

/** Sends the outcomes before the batch is finished. */
export function flush(worker: WorkerModel): void {
  worker.up = [...worker.up, { type: 'outcomes', answers: worker.outbox, idle: worker.idle }];
  worker.outbox = [];
}

/** Ends the thread at once. Everything that it has sent still arrives, except the last `unheard` frames. */
export function die(worker: WorkerModel, unheard: number, known: boolean): void {
  const running = known ? worker.running.map(({ lease }) => lease) : undefined;
  const sent = worker.up.slice(0, worker.up.length - unheard);
  const atStart = worker.crew === 'starting' && !sent.some(({ type }) => type === 'ready');
  worker.up = [...sent, { type: 'lost', running, atStart, asked: worker.killed }];
  worker.phase = 'gone';
  worker.remains = known ? unbegun(worker) : [];
  worker.down = [];
  worker.pending = [];
  worker.running = [];
  worker.outbox = [];
}

/** Tasks that can still be taken back, in the order in which they would begin. */
export function unbegun({ down, pending, remains }: WorkerModel): Held[] {
  return [...pending, ...down.flatMap((frame) => (frame.type === 'tasks' ? frame.held : [])), ...remains];
}

/** Takes back up to `count` tasks that have not begun, the last ones first, through shared memory. */
export function takeBack(worker: WorkerModel, count: number): number[] {
  const leases = unbegun(worker)
    .slice(-count)
    .map(({ lease }) => lease)
    .reverse();
  const keep = (held: readonly Held[]): Held[] => held.filter(({ lease }) => !leases.includes(lease));
  worker.pending = keep(worker.pending);
  worker.remains = keep(worker.remains);
  // Drop frames that are now empty: they have no effect.
  worker.down = worker.down
    .map((frame) => (frame.type === 'tasks' ? { ...frame, held: keep(frame.held) } : frame))
    .filter((frame) => frame.type !== 'tasks' || frame.held.length > 0);
  return leases;
}

/** All leases between this worker and the ledger: on the way, held by the worker, or answered but not yet received. */
export function leasesOf({ down, pending, running, outbox, up, remains }: WorkerModel): Held[] {
  const all: Held[] = [];
  for (const frame of down) if (frame.type === 'tasks') all.push(...frame.held);
  all.push(...pending, ...running, ...outbox, ...remains);
  for (const frame of up) {
    if (frame.type === 'outcomes') all.push(...frame.answers);
    else if (frame.type === 'returned') all.push(...frame.held);
  }
  return all;
}

/** Begins pending tasks. A task that was given up while it waited is answered when its turn comes. */
function begin(worker: WorkerModel, concurrency: number): void {
  while (worker.running.length < concurrency) {
    const [next, ...rest] = worker.pending;
    if (!next) return;
    worker.pending = rest;
    if (next.told) worker.outbox = [...worker.outbox, { ...next, failed: true }];
    else worker.running = [...worker.running, next];
  }
}

function leaveWhenTold(worker: WorkerModel): void {
  if (!worker.stopAsked || worker.phase !== 'working' || !worker.idle) return;
  // Nothing that matters can happen between the last frame and the end of the thread.
  worker.phase = 'gone';
  worker.up = [...worker.up, { type: 'stopped' }, { type: 'exited' }];
}
