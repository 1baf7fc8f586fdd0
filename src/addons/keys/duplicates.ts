import type { SharedOutcome, Task } from '../../base/contract/task.js';

/** The queue of a task with an id. Both methods ignore a task that no longer waits there. */
export interface DuplicateQueue {
  /** The task has a leader now, or has lost it. */
  leaderChanged(task: Task): void;
  answer(task: Task, outcome: SharedOutcome): void;
}

/** The tasks with one id that have no outcome. */
interface Flight {
  readonly id: string;
  readonly members: Map<Task, DuplicateQueue>;
  leader: Task | undefined;
  /** Set if the leader goes on only for the others. */
  spared?: SparedLeader | undefined;
}

/** A leader whose caller has left, and why. */
interface SparedLeader {
  readonly task: Task;
  readonly reason: unknown;
}

/**
 * Finds the tasks of a pool that have the same id. The first of them to be handed out is the leader, and the others get
 * its outcome. The first to arrive would not do: its stream may wait for a consumer that waits for one of the others.
 */
export class Duplicates {
  protected readonly byId: Map<string, Flight> = new Map();
  protected readonly byTask: Map<number, Flight> = new Map();

  get size(): number {
    return this.byId.size;
  }

  add(task: Task, id: string, queue: DuplicateQueue): void {
    const flight = this.byId.get(id) ?? { id, members: new Map(), leader: undefined };
    flight.members.set(task, queue);
    this.byId.set(id, flight);
    this.byTask.set(task.id, flight);
  }

  hasLeader(task: Task): boolean {
    return this.size > 0 && (this.byTask.get(task.id)?.leader ?? task) !== task;
  }

  /** Records that a task is handed out. It stays the leader through all its attempts. */
  lead(task: Task): void {
    const flight = this.byTask.get(task.id);
    if (flight && !flight.leader) setLeader(flight, task);
  }

  leads(task: Task): boolean {
    return this.byTask.get(task.id)?.leader === task;
  }

  /** Whether the task is a leader for which others wait. */
  isAwaited(task: Task): boolean {
    const flight = this.byTask.get(task.id);
    return flight?.leader === task && flight.members.size > 1;
  }

  /**
   * Lets a leader go on after its caller has left, if others wait for it. If the next one began anew, callers with
   * deadlines would each run out of time in turn.
   */
  spare(task: Task, reason: unknown): void {
    const flight = this.byTask.get(task.id);
    if (flight?.leader === task) flight.spared = { task, reason };
  }

  /** Passes the outcome of a task on to its duplicates, and forgets the id. Its children come after it, so they are no duplicates. */
  settle(task: Task, outcome: SharedOutcome, children?: ReadonlySet<Task>): void {
    const flight = this.byTask.get(task.id);
    if (!flight) return;
    for (const [member, queue] of flight.members) {
      if (children?.has(member)) continue;
      queue.answer(member, outcome);
      this.byTask.delete(member.id);
      flight.members.delete(member);
    }
    if (flight.members.size === 0) this.byId.delete(flight.id);
    else setLeader(flight, undefined);
  }

  /**
   * Forgets a cancelled task. If it was the leader, the others wait for a worker again. Returns a spared leader for which
   * nobody waits any more.
   */
  cancel(task: Task): SparedLeader | undefined {
    const flight = this.byTask.get(task.id);
    if (!flight) return undefined;
    this.byTask.delete(task.id);
    flight.members.delete(task);
    if (flight.members.size === 0) this.byId.delete(flight.id);
    else if (flight.leader === task) setLeader(flight, undefined);
    return flight.members.size === 1 ? flight.spared : undefined;
  }
}

function setLeader(flight: Flight, leader: Task | undefined): void {
  flight.leader = leader;
  flight.spared = undefined;
  for (const [member, queue] of flight.members) if (member !== leader) queue.leaderChanged(member);
}
