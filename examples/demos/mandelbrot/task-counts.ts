import type { PoolStatus } from 'rearguard';
import { element, setText } from '../shared/element.js';

interface Bar {
  readonly fill: HTMLElement;
  readonly meter: HTMLElement;
  readonly value: HTMLElement;
}

/** Returns what the scheduler has to wait for, if anything. */
export function bottleneckOf(status: PoolStatus, capacity: number): 'consumer' | 'workers' | undefined {
  if (status.waitingForConsumer) return 'consumer';
  return status.queued + status.inFlight + status.waitingRetry >= capacity ? 'workers' : undefined;
}

/** Shows the waiting tasks, those in flight, and the waiting results. */
export class Backpressure {
  private readonly bars: Record<'queue' | 'inFlight' | 'buffer', Bar>;
  private readonly headline: HTMLElement;

  constructor(into: HTMLElement, headline: HTMLElement) {
    into.replaceChildren();
    this.headline = headline;
    this.bars = {
      queue: addBar(into, 'Queue', 'queue'),
      inFlight: addBar(into, 'In flight', 'in-flight'),
      buffer: addBar(into, 'Result buffer', 'buffer'),
    };
  }

  show(status: PoolStatus, capacity: number): void {
    const { queued, inFlight, buffered } = status;
    // The pool does not limit child tasks, but a tile has at most one, which takes its place.
    fill(this.bars.queue, queued, capacity);
    // Workers receive short tasks in batches, so there can be more in flight than there are workers.
    fill(this.bars.inFlight, inFlight, capacity);
    fill(this.bars.buffer, buffered, capacity);
    setText(this.headline, headlineOf(status, capacity));
  }
}

function headlineOf(status: PoolStatus, capacity: number): string {
  if (status.phase === 'stopped') return 'stopped';
  if (status.closing) return 'draining';
  if (status.paused) return 'paused';
  const bottleneck = bottleneckOf(status, capacity);
  if (bottleneck) return `waiting for the ${bottleneck}`;
  return status.queued + status.inFlight === 0 ? 'nothing to do' : 'room for more tiles';
}

function addBar(into: HTMLElement, name: string, kind: string): Bar {
  const fillElement = element('i', 'fill');
  const meter = element('div', 'meter', fillElement);
  meter.setAttribute('role', 'meter');
  meter.setAttribute('aria-label', name);
  meter.setAttribute('aria-valuemin', '0');
  const value = element('span', 'value');
  into.append(element('div', `bar ${kind}`, element('span', 'label', name), meter, value));
  return { fill: fillElement, meter, value };
}

function fill({ fill: cells, meter, value }: Bar, count: number, max: number): void {
  cells.style.inlineSize = `${(count / max) * 100}%`;
  meter.style.setProperty('--cells', `${max}`);
  meter.setAttribute('aria-valuemax', `${max}`);
  meter.setAttribute('aria-valuenow', `${count}`);
  setText(value, `${count}/${max}`);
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
