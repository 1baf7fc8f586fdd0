import type { PoolStatus, Quorum } from 'rearguard';
import { combineLatest, type Subscription, timer } from 'rxjs';
import { byId, setText } from '../shared/element.js';
import { BusyHistory } from './history.js';
import type { Log } from './log.js';
import type { MemberList } from './member-list.js';
import type { Picture } from './picture.js';
import { Renderer } from './renderer.js';
import { Backpressure, TaskCounts } from './task-counts.js';
import { type Painted, type Point, SIDE, type Tile } from './tiles.js';

const SAMPLE_MS = 250;

/** One pool from its start to its end, and the panel that shows its state. */
export class Session {
  readonly renderer = new Renderer();
  private drawing: Subscription | undefined;
  private readonly watching: Subscription;
  private readonly history = new BusyHistory();
  private readonly picture: Picture;
  private readonly log: Log;
  private readonly pointer: () => Point;
  private status: PoolStatus | undefined;
  private lostSoFar = 0;
  private poisoned = 0;
  private readonly crossed = new Set<string>();
  /** `status$` shows a pause too, but up to 100 ms later. */
  isPaused = false;
  hasSlowConsumer = false;

  constructor(picture: Picture, members: MemberList, log: Log, pointer: () => Point) {
    this.picture = picture;
    this.log = log;
    this.pointer = pointer;
    const backpressure = new Backpressure(byId('bars'), byId('pressure'));
    const counts = new TaskCounts(byId('counts'), byId('balance'));
    members.clear();
    const { status$, quorum$ } = this.renderer.pool;
    log.note(`${this.renderer.size} workers start`);
    const beat$ = timer(0, SAMPLE_MS);
    let quorum: Quorum | undefined;
    let { capacity } = this.renderer;
    this.watching = combineLatest([status$, quorum$]).subscribe(([status, latest]) => {
      this.status = status;
      quorum = latest;
      // The capacity applies to each stream. A poisoned tile is a stream of its own, and adds one until it has failed.
      capacity = this.renderer.capacity + Math.max(0, this.poisoned - status.failed);
      backpressure.show(status, capacity);
      counts.show(status);
      members.show(latest, status, capacity, this.history);
      this.notice(status);
    });
    this.watching.add(
      beat$.subscribe(() => {
        if (!this.status || !quorum) return;
        this.history.sample(this.status.workers);
        members.show(quorum, this.status, capacity, this.history);
      }),
    );
  }

  /** Draws the current view, and cancels the tiles of the previous view that are not drawn yet. */
  draw(): void {
    this.drawing?.unsubscribe();
    const { view, size } = this.picture;
    const progress = byId('progress');
    const total = Math.ceil(size.width / SIDE) * Math.ceil(size.height / SIDE) * 3;
    let settled = 0;
    document.body.dataset.picture = 'drawing';
    setText(progress, '0 %');
    this.crossed.clear();
    const outcomes$ = this.renderer.draw(view, size, this.pointer, () => this.hasSlowConsumer);
    this.drawing = outcomes$.subscribe({
      next: (outcome) => {
        settled++;
        if (outcome.status === 'done') this.paint(outcome.task, outcome.value);
        else if (outcome.status === 'failed') this.cross(outcome.task);
        setText(progress, `${Math.floor((settled / total) * 100)} %`);
      },
      error: () => setText(progress, `stopped at ${progress.textContent}`),
      complete: () => {
        setText(progress, 'complete');
        document.body.dataset.picture = 'complete';
      },
    });
  }

  kill(): void {
    const alive = this.status?.workers.filter(({ state }) => state === 'busy' || state === 'idle') ?? [];
    const victim = alive.find(({ state }) => state === 'busy') ?? alive[0];
    if (!victim) return this.log.note('there is no worker to kill');
    this.renderer.kill(victim.id);
    this.log.note(`worker ${victim.id} was killed`, 'bad');
  }

  poison(): void {
    const { view, size } = this.picture;
    const { x, y } = this.pointer();
    const corner = { x: Math.floor(x / SIDE) * SIDE, y: Math.floor(y / SIDE) * SIDE };
    this.log.note(`poisoned tile at ${corner.x}, ${corner.y}: it kills every worker that runs it`, 'bad');
    this.poisoned++;
    this.renderer.poison(view, size, corner).subscribe({
      next: (outcome) => {
        if (outcome.status !== 'failed') return;
        if (view === this.picture.view) this.cross(outcome.task);
        this.log.note(`the poisoned tile failed after ${outcome.attempts} attempts; no other tile was lost`, 'good');
      },
      error: (error: Error) => this.log.note(`the poisoned tile was stopped: ${error.message}`),
    });
  }

  pause(): void {
    this.isPaused = !this.isPaused;
    if (this.isPaused) this.renderer.pool.pause();
    else this.renderer.pool.resume();
  }

  toggleSlowConsumer(): void {
    this.hasSlowConsumer = !this.hasSlowConsumer;
  }

  /** Takes no new tiles, finishes the accepted ones and stops the workers. */
  async drain(): Promise<void> {
    this.log.note('draining: accepted tiles are finished, then the workers stop');
    await this.renderer.pool.close();
    this.log.note('all workers have stopped', 'good');
  }

  close(): void {
    this.drawing?.unsubscribe();
    this.watching.unsubscribe();
  }

  /** Does not paint over a tile that has failed, so that it stays visible. */
  private paint(tile: Tile, painted: Painted): void {
    if (!this.crossed.has(`${tile.x} ${tile.y}`)) this.picture.paint(tile, painted);
  }

  private cross(tile: Tile): void {
    this.crossed.add(`${tile.x} ${tile.y}`);
    this.picture.cross(tile);
  }

  private notice({ lostWorkers }: PoolStatus): void {
    if (lostWorkers === this.lostSoFar) return;
    const count = lostWorkers - this.lostSoFar;
    this.lostSoFar = lostWorkers;
    this.log.note(count === 1 ? 'a worker was lost and replaced' : `${count} workers were lost and replaced`, 'calm');
  }
}
