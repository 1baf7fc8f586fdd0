import type { PoolStatus } from 'rearguard';
import { element, setText } from '../shared/element.js';
import { MAX_IN_FLIGHT, QUEUE_CAPACITY } from './renderer.js';

interface Bar {
  readonly fill: HTMLElement;
  readonly meter: HTMLElement;
  readonly value: HTMLElement;
}

/** Shows how far the scheduler is ahead: waiting tasks, tasks in flight, and how many more it may send. */
export class Backpressure {
  private readonly bars: Record<'queue' | 'hand' | 'credits', Bar>;
  private readonly headline: HTMLElement;
  private readonly size: number;

  constructor(into: HTMLElement, headline: HTMLElement, size: number) {
    into.replaceChildren();
    this.headline = headline;
    this.size = size;
    const limit = QUEUE_CAPACITY + size;
    this.bars = {
      queue: addBar(into, 'Queue', 'queue', limit),
      hand: addBar(into, 'In flight', 'hand', size * MAX_IN_FLIGHT),
      credits: addBar(into, 'Credits', 'credits', limit),
    };
  }

  show({ queued, inFlight, waitingRetry, paused, phase, closing }: PoolStatus): void {
    const limit = QUEUE_CAPACITY + this.size;
    const credits = Math.max(0, limit - queued - inFlight - waitingRetry);
    // Child tasks wait in the queue as well, so it may hold more than the scheduler may send.
    fill(this.bars.queue, queued, limit, `${queued}`);
    fill(this.bars.hand, inFlight, this.size * MAX_IN_FLIGHT);
    fill(this.bars.credits, credits, limit);
    const words =
      phase === 'stopped'
        ? 'stopped'
        : closing
          ? 'draining'
          : paused
            ? 'paused'
            : credits === 0
              ? 'the scheduler waits'
              : queued + inFlight === 0
                ? 'nothing to do'
                : `capacity for ${credits} more`;
    setText(this.headline, words);
  }
}

function addBar(into: HTMLElement, name: string, kind: string, max: number): Bar {
  const fillElement = element('i', 'fill');
  const meter = element('div', 'meter', fillElement);
  meter.setAttribute('role', 'meter');
  meter.setAttribute('aria-label', name);
  meter.setAttribute('aria-valuemin', '0');
  meter.setAttribute('aria-valuemax', `${max}`);
  meter.style.setProperty('--cells', `${max}`);
  const value = element('span', 'value');
  into.append(element('div', `bar ${kind}`, element('span', 'label', name), meter, value));
  return { fill: fillElement, meter, value };
}

function fill({ fill: cells, meter, value }: Bar, count: number, max: number, text = `${count}/${max}`): void {
  cells.style.inlineSize = `${(Math.min(count, max) / max) * 100}%`;
  meter.setAttribute('aria-valuenow', `${Math.min(count, max)}`);
  setText(value, text);
}

const LEFT = ['pulled', 'enqueued'] as const;
const RIGHT = ['queued', 'inFlight', 'done', 'failed', 'cancelled'] as const;
const NAMES = {
  pulled: 'pulled',
  enqueued: 'children',
  queued: 'queued',
  inFlight: 'in flight',
  done: 'done',
  failed: 'failed',
  cancelled: 'cancelled',
};

/** Shows the task counts. The tasks on the left (pulled, children) always add up to the same number as those on the right. */
export class TaskCounts {
  private readonly cells = new Map<string, HTMLElement>();
  private readonly balance: HTMLElement;

  constructor(into: HTMLElement, balance: HTMLElement) {
    this.balance = balance;
    into.replaceChildren();
    for (const key of [...LEFT, ...RIGHT]) {
      const value = element('dd', '');
      this.cells.set(key, value);
      into.append(element('div', `entry ${key}`, element('dt', '', NAMES[key]), value));
    }
  }

  show(status: PoolStatus): void {
    for (const key of [...LEFT, ...RIGHT]) {
      const cell = this.cells.get(key);
      if (!cell) continue;
      setText(cell, status[key].toLocaleString('en'));
      cell.classList.toggle('some', status[key] > 0);
    }
    const came = status.pulled + status.enqueued;
    const became = RIGHT.reduce((sum, key) => sum + status[key], 0) + status.waitingRetry;
    this.balance.dataset.balanced = `${came === became}`;
    setText(this.balance, came === became ? `no task is missing ✓` : `${came - became} tasks are missing`);
  }
}
