import type { Member, MemberState } from '../../../src/base/contract/quorum.js';
import { type CrewSize, growth, surplus, targetSize } from '../../../src/workers/crew-size.js';
import { MAX_FAILURES } from '../../../src/workers/restart-policy.js';
import { must } from './broken.js';
import {
  boot,
  giveUp,
  type Held,
  heeds,
  leasesOf,
  type Outcomes,
  takeBack,
  type WorkerModel,
  workerModel,
} from './worker-model.js';

export interface PlaceModel {
  readonly id: number;
  worker: number | undefined;
  failures: number;
  /** The slot waits for a new worker. */
  waiting: boolean;
}

export interface LossModel {
  readonly running: readonly number[] | undefined;
  readonly atStart: boolean;
  readonly forced: boolean;
}

/** Events that a crew reports to the rest of its pool. */
export interface CrewModelEvents {
  ready(worker: WorkerModel): void;
  answered(worker: WorkerModel, frame: Outcomes): void;
  /** The worker sent one of several results of a task. */
  gave(worker: WorkerModel, lease: number, from: number): void;
  /** The worker was asked to give tasks back, and returned these. */
  returned(worker: WorkerModel, leases: readonly number[]): void;
  /** The quorum may have changed. */
  reported(): void;
  retiring(worker: WorkerModel): void;
  lost(worker: WorkerModel, loss: LossModel): void;
  left(worker: WorkerModel): void;
}

/** The crew of a world. It does what `crew.ts`, `slot-manager.ts` and `worker-lifecycle.ts` do, in the same order. */
export class CrewModel {
  workers: WorkerModel[];
  slots: PlaceModel[];
  stopping = false;
  /** No more workers are started. */
  closed = false;
  target: number;
  nextWorker = 1;
  private nextPlace = 0;
  private readonly size: CrewSize;
  private readonly knows: boolean;
  private readonly events: CrewModelEvents;

  constructor(size: CrewSize, knows: boolean, events: CrewModelEvents, from?: CrewModel) {
    this.size = size;
    this.knows = knows;
    this.events = events;
    this.target = size.min;
    this.workers = from ? from.workers.map((worker) => ({ ...worker })) : [];
    this.slots = from ? from.slots.map((place) => ({ ...place })) : [];
    if (!from) return;
    this.stopping = from.stopping;
    this.closed = from.closed;
    this.target = from.target;
    this.nextWorker = from.nextWorker;
    this.nextPlace = from.nextPlace;
  }

  get isEmpty(): boolean {
    return this.workers.every(({ linked }) => !linked) && this.slots.every(({ waiting }) => !waiting);
  }

  get members(): Member[] {
    const all: Member[] = [];
    for (const { id, member } of this.workers)
      if (member) all.push({ id: `worker-${id}`, kind: 'worker', state: member });
    for (const { id, waiting } of this.slots)
      if (waiting) all.push({ id: `worker-of-slot-${id}`, kind: 'worker', state: 'starting' });
    return all;
  }

  worker(id: number): WorkerModel {
    return this.workers.find((worker) => worker.id === id) as WorkerModel;
  }

  start(cold: boolean): void {
    this.adjust();
    if (cold) return;
    for (const worker of [...this.workers]) {
      boot(worker);
      this.hear(worker);
    }
  }

  send(id: number, held: readonly Held[]): void {
    const worker = this.workers.find((each) => each.id === id && each.linked);
    must(worker !== undefined, 'a lease goes to a worker that is there', () => id);
    must(!this.stopping, 'nothing is handed out once everybody was told to stop', () => id);
    must(worker.crew === 'ready' && !worker.ending, 'nothing is handed to a worker that is to go', () => id);
    // Frames sent to a thread that has died in the meantime are lost with it.
    if (worker.phase !== 'gone') worker.down = [...worker.down, { type: 'tasks', held }];
    else if (this.knows) worker.remains = [...worker.remains, ...held];
    worker.inHand += held.length;
    this.report(worker);
  }

  credit(id: number, lease: number, until: number): void {
    const worker = this.workers.find((each) => each.id === id && each.linked);
    must(worker !== undefined, 'only a worker that is there gets credit', () => id);
    if (worker.phase !== 'gone') worker.down = [...worker.down, { type: 'credit', lease, until }];
  }

  /** Tells a worker to give up leases. Sends nothing if that makes no difference to any of the tasks. */
  abort(id: number, leases: readonly number[]): void {
    const worker = this.workers.find((each) => each.id === id && each.linked);
    must(worker !== undefined, 'only a worker that is there is told to give up', () => id);
    const concerned = leasesOf(worker).filter((held) => leases.includes(held.lease) && heeds(held));
    if (concerned.length === 0 || worker.phase === 'gone') return;
    // With a lease block, running tasks are told at once.
    if (this.knows)
      giveUp(
        worker,
        worker.running.map(({ lease }) => lease).filter((lease) => leases.includes(lease)),
      );
    worker.down = [...worker.down, { type: 'abort', leases }];
  }

  /** Takes back up to `count` tasks. Returns undefined if the worker has to be asked. */
  takeBack(id: number, count: number): number[] | undefined {
    const worker = this.workers.find((each) => each.id === id && each.linked);
    must(worker !== undefined, 'only from a worker that is there are tasks taken back', () => id);
    if (this.knows) {
      const leases = takeBack(worker, count);
      this.tookBack(worker, leases);
      return leases;
    }
    if (worker.phase !== 'gone') worker.down = [...worker.down, { type: 'return', count }];
    return undefined;
  }

  end(worker: WorkerModel): void {
    if (isListening(worker)) worker.ending = true;
    worker.killed = true;
  }

  want(count: number): void {
    const target = targetSize(this.size, count);
    if (target === this.target) return;
    this.target = target;
    this.adjust();
  }

  stopReplacing(): void {
    this.closed = true;
    for (const place of this.slots) place.waiting = false;
  }

  stop(): void {
    this.stopping = true;
    this.stopReplacing();
    for (const worker of this.workers) if (worker.linked) this.tellToStop(worker);
  }

  refill(place: PlaceModel): void {
    place.waiting = false;
    if (this.filled >= this.target) this.slots = this.slots.filter((each) => each !== place);
    else this.open(place);
    this.events.reported();
  }

  /** The worker has reached its recycling limit. */
  review(worker: WorkerModel): void {
    if (!this.closed) this.retire(worker);
  }

  /** The worker has reached its idle timeout. */
  outstay(worker: WorkerModel): void {
    worker.overdue = true;
    this.trim();
  }

  /** Whether the worker is at work and is to stay. */
  isSteady(worker: WorkerModel): boolean {
    return worker.crew === 'ready' && !worker.ending && worker.linked;
  }

  /** Receives the next frame from a worker. */
  hear(worker: WorkerModel): void {
    const [frame, ...rest] = worker.up;
    worker.up = rest;
    switch (frame?.type) {
      case 'ready':
        return this.ready(worker);
      case 'outcomes':
        return this.answered(worker, frame);
      case 'part':
        return this.events.gave(worker, frame.lease, frame.from);
      case 'returned': {
        const leases = frame.held.map(({ lease }) => lease).reverse();
        this.tookBack(worker, leases);
        return this.events.returned(worker, leases);
      }
      case 'exited':
        return this.exited(worker, undefined);
      case 'lost': {
        const { asked, running, atStart } = frame;
        if (asked || (worker.ending && this.stopping)) return this.exited(worker, running);
        return this.lose(worker, { running, atStart, forced: worker.ending });
      }
    }
  }

  answered(worker: WorkerModel, frame: Outcomes): void {
    worker.inHand = Math.max(0, worker.inHand - frame.answers.length);
    this.events.answered(worker, frame);
    this.report(worker);
    this.seeOut(worker);
    const place = this.placeOf(worker);
    if (place?.worker === worker.id) place.failures = 0;
  }

  private tookBack(worker: WorkerModel, leases: readonly number[]): void {
    worker.inHand -= leases.length;
    this.report(worker);
    this.seeOut(worker);
  }

  private get filled(): number {
    return this.slots.filter(({ waiting, worker }) => {
      return waiting || (worker !== undefined && !this.worker(worker).retired);
    }).length;
  }

  private get surplus(): number {
    return surplus(this.target, { filled: this.filled, slots: this.slots.length });
  }

  private placeOf(worker: WorkerModel): PlaceModel | undefined {
    return this.slots.find(({ id }) => id === worker.place);
  }

  private adjust(): void {
    const count = () => ({ filled: this.filled, slots: this.slots.length });
    while (!this.closed && growth(this.size, this.target, count()) > 0) {
      const place = { id: this.nextPlace++, worker: undefined, failures: 0, waiting: false };
      this.slots.push(place);
      this.open(place);
    }
    this.trim();
  }

  private trim(): void {
    for (const { worker: id } of [...this.slots].reverse()) {
      if (this.closed || this.surplus === 0) return;
      const worker = id === undefined ? undefined : this.worker(id);
      if (worker?.overdue && this.isSteady(worker)) this.retire(worker);
    }
  }

  private open(place: PlaceModel): void {
    const worker = workerModel(this.nextWorker++, place.id);
    this.workers.push(worker);
    place.worker = worker.id;
    this.events.reported();
  }

  private ready(worker: WorkerModel): void {
    if (worker.crew !== 'starting') return;
    worker.crew = 'ready';
    this.report(worker);
    if (isListening(worker)) this.events.ready(worker);
  }

  private retire(worker: WorkerModel): void {
    worker.crew = 'retiring';
    worker.retired = true;
    worker.overdue = false;
    this.events.retiring(worker);
    this.seeOut(worker);
  }

  private seeOut(worker: WorkerModel): void {
    if (worker.crew === 'retiring' && worker.inHand === 0) this.tellToStop(worker);
  }

  private tellToStop(worker: WorkerModel): void {
    const isNews = worker.crew !== 'stopping';
    worker.crew = 'stopping';
    this.report(worker);
    // A second stop frame would change nothing.
    if (isNews && worker.phase !== 'gone') worker.down = [...worker.down, { type: 'stop' }];
  }

  private exited(worker: WorkerModel, running: readonly number[] | undefined): void {
    if (worker.ending && !this.stopping) return this.lose(worker, { running, atStart: false, forced: true });
    worker.linked = false;
    worker.remains = [];
    const place = this.placeOf(worker);
    this.slots = this.slots.filter((each) => each !== place);
    this.adjust();
    worker.crew = 'stopped';
    this.report(worker);
    this.leave(worker, worker.retired);
  }

  private lose(worker: WorkerModel, loss: LossModel): void {
    worker.linked = false;
    worker.remains = [];
    this.seeTo(worker, loss);
    this.events.lost(worker, loss);
    this.adjust();
    this.report(worker, 'lost');
    this.leave(worker, !this.stopping);
  }

  private seeTo(worker: WorkerModel, { running, atStart, forced }: LossModel): void {
    const place = this.placeOf(worker);
    if (place?.worker !== worker.id) return;
    const count = running ? running.length : worker.inHand;
    place.worker = undefined;
    place.failures = !forced && (atStart || count === 0) ? place.failures + 1 : 0;
    must(place.failures < MAX_FAILURES, 'a world loses no more workers than it can replace', () => place);
    if (this.closed) return;
    if (worker.retired || this.filled >= this.target) this.slots = this.slots.filter((each) => each !== place);
    else place.waiting = true;
  }

  private leave(worker: WorkerModel, replaced: boolean): void {
    if (replaced) worker.member = undefined;
    this.events.reported();
    this.events.left(worker);
    this.workers = this.workers.filter(({ member, linked }) => member || linked);
  }

  private report(worker: WorkerModel, state: MemberState = memberState(worker)): void {
    if (state === worker.member) return;
    worker.member = state;
    worker.overdue = false;
    this.events.reported();
  }
}

const isListening = ({ crew }: WorkerModel): boolean => crew === 'ready' || crew === 'retiring';

const memberState = ({ crew, inHand }: WorkerModel): MemberState => {
  if (crew === 'ready' || crew === 'retiring') return inHand > 0 ? 'busy' : 'idle';
  return crew;
};
