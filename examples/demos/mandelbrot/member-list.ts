import type { MemberState, PoolStatus, Quorum } from 'rearguard';
import { element, setText } from '../shared/element.js';
import { type BusyHistory, sparkline } from './history.js';
import { bottleneckOf } from './task-counts.js';

const WIDTH = 96;
const HEIGHT = 22;
/** A lost worker stays in the list for a while, so that it is noticed. */
const LOST_SHOWN_MS = 4_000;

/** To the quorum, a scheduler on the main thread is `busy` until it ends. The list also shows when it is held up. */
type ShownState = MemberState | 'waiting';

interface Row {
  readonly item: HTMLLIElement;
  readonly state: HTMLElement;
  readonly tasks: HTMLElement;
  readonly line: SVGPathElement | undefined;
  readonly area: SVGPathElement | undefined;
  last: ShownState;
  leaving: boolean;
}

/** Lists every member of the quorum: its state, its tasks and how busy it was. */
export class MemberList {
  private readonly rows = new Map<string, Row>();
  private readonly list: HTMLElement;
  private readonly summary: HTMLElement;

  constructor(list: HTMLElement, summary: HTMLElement) {
    this.list = list;
    this.summary = summary;
  }

  show({ members, allStopped }: Quorum, status: PoolStatus, capacity: number, history: BusyHistory): void {
    const isHeldUp = bottleneckOf(status, capacity) !== undefined;
    // Each view has its own scheduler. Only the latest is shown.
    const scheduler = members
      .filter(({ kind }) => kind === 'scheduler')
      .slice(-1)
      .map((one) => (one.state === 'busy' && isHeldUp ? { ...one, state: 'waiting' as const } : one));
    const shown = [...scheduler, ...members.filter(({ kind }) => kind === 'worker')];
    for (const { id, kind, state } of shown) {
      const key = kind === 'scheduler' ? 'scheduler' : id;
      const row = this.rows.get(key) ?? this.add(key, kind === 'scheduler');
      this.write(row, state);
      if (kind === 'scheduler') {
        setText(row.tasks, `${status.pulled}`);
        continue;
      }
      const number = Number(id.split('-').at(-1));
      const worker = status.workers.find((one) => one.id === number);
      if (worker) setText(row.tasks, `${worker.tasks}`);
      const path = sparkline(history.of(number), WIDTH, HEIGHT);
      row.line?.setAttribute('d', path.line);
      row.area?.setAttribute('d', path.area);
    }
    this.removeGone(new Set(shown.map(({ id, kind }) => (kind === 'scheduler' ? 'scheduler' : id))));
    this.sum(
      shown.map(({ state }) => state),
      allStopped,
    );
  }

  clear(): void {
    this.rows.clear();
    this.list.replaceChildren();
  }

  private add(id: string, isScheduler: boolean): Row {
    const state = element('span', 'state');
    const tasks = element('span', 'tasks');
    const spark = isScheduler ? undefined : sparkSvg();
    const item = element('li', 'member', element('i', 'dot'), element('span', 'name', id.replace('-', ' ')), state);
    item.append(spark?.svg ?? element('span', 'hint', 'tiles pulled'), tasks);
    const row: Row = { item, state, tasks, line: spark?.line, area: spark?.area, last: 'starting', leaving: false };
    this.rows.set(id, row);
    if (isScheduler) this.list.prepend(item);
    else this.list.append(item);
    return row;
  }

  private write(row: Row, state: ShownState): void {
    row.last = state;
    if (row.item.dataset.state !== state) row.item.dataset.state = state;
    setText(row.state, state);
  }

  private removeGone(present: ReadonlySet<string>): void {
    for (const [id, row] of this.rows) {
      if (present.has(id) && row.last !== 'lost') continue;
      if (row.leaving || id === 'scheduler') continue;
      row.leaving = true;
      if (row.last !== 'stopped') this.write(row, 'lost');
      setTimeout(() => {
        row.item.remove();
        if (this.rows.get(id) === row) this.rows.delete(id);
      }, LOST_SHOWN_MS);
    }
  }

  private sum(states: readonly ShownState[], allStopped: boolean): void {
    if (allStopped && states.length > 0) return setText(this.summary, 'all stopped');
    const counts = new Map<ShownState, number>();
    for (const state of states) counts.set(state, (counts.get(state) ?? 0) + 1);
    setText(this.summary, [...counts].map(([state, count]) => `${count} ${state}`).join(' · '));
  }
}

function sparkSvg(): { svg: SVGSVGElement; line: SVGPathElement; area: SVGPathElement } {
  const make = <K extends keyof SVGElementTagNameMap>(tag: K): SVGElementTagNameMap[K] =>
    document.createElementNS('http://www.w3.org/2000/svg', tag);
  const svg = make('svg');
  svg.setAttribute('class', 'spark');
  svg.setAttribute('viewBox', `0 0 ${WIDTH} ${HEIGHT}`);
  svg.setAttribute('preserveAspectRatio', 'none');
  svg.setAttribute('role', 'img');
  svg.setAttribute('aria-label', 'share of time busy');
  const area = make('path');
  area.setAttribute('class', 'area');
  const line = make('path');
  line.setAttribute('class', 'line');
  svg.append(area, line);
  return { svg, line, area };
}
