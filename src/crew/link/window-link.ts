import type { LeaseId } from '../../base/contract/task.js';
import { restMsOf } from '../../base/wire/decode-error.js';
import type { EncodedError, OutcomesFrame, UpFrame, WindowAnswer } from '../../base/wire/worker-frames.js';
import type { Link, LinkEvents, OpenLink } from './link.js';

/**
 * Wraps links for workers with a batch solver. Above, each `tasks` frame is a window, and each of its tasks has a lease.
 * Below, the window is one task with the first of these leases. So threads, processes and lease blocks know no windows.
 *
 * @param isOn - for a host, which learns from its first worker whether it has a batch solver
 */
export function windowLinks(open: OpenLink, isOn: () => boolean = () => true): OpenLink {
  const { lingering, logs } = open;
  return Object.assign((id: number, events: LinkEvents) => windowLink(open, id, events, isOn), { lingering, logs });
}

function windowLink(open: OpenLink, id: number, events: LinkEvents, isOn: () => boolean): Link {
  /** The number of tasks in each window that the worker has, by its first lease. */
  const sizes = new Map<LeaseId, number>();
  const close = (first: LeaseId): LeaseId[] => {
    const length = sizes.get(first) ?? 0;
    sizes.delete(first);
    return Array.from({ length }, (_, at) => first + at);
  };
  const receive = (frame: UpFrame): void => {
    if (!isOn()) return events.frame(frame);
    if (frame.type === 'returned') return events.frame({ ...frame, leases: frame.leases.flatMap(close) });
    if (frame.type !== 'outcomes') return events.frame(frame);
    for (const at of frame.values.keys()) {
      const leases = close(typeof frame.leases === 'number' ? frame.leases + at : (frame.leases[at] as LeaseId));
      if (leases.length > 0) events.frame(outcomesOfWindow(frame, at, leases));
    }
  };
  const link = open(id, { ...events, frame: receive });
  return {
    id,
    send(frame, transfer) {
      if (frame.type !== 'tasks' || !isOn()) return link.send(frame, transfer);
      link.send({ ...frame, values: [frame.values], timed: true });
      sizes.set(frame.first, frame.values.length);
    },
    revokeUnstarted: (count) => (isOn() ? link.revokeUnstarted(count)?.flatMap(close) : link.revokeUnstarted(count)),
    collect: link.collect && (() => link.collect?.()),
    running: () => link.running(),
    terminate: () => link.terminate(),
    keepProcessAlive: (keeps) => link.keepProcessAlive(keeps),
  };
}

/** Turns the answer at position `at` into the outcomes of the tasks of its window. They share its running time. */
function outcomesOfWindow(frame: OutcomesFrame, at: number, leases: LeaseId[]): OutcomesFrame {
  const { type, memory } = frame;
  const ranMs = frame.times?.[at] ?? 0;
  const shared = { type, leases: leases[0] as LeaseId, ranMs, times: undefined, memory, children: undefined };
  if (frame.failed?.includes(at)) {
    const error = frame.values[at] as EncodedError;
    if (leases.length === 1 || restMsOf(error) !== undefined)
      return { ...shared, values: leases.map(() => error), failed: [...leases.keys()] };
    return { ...shared, values: [error, ...leases.slice(1)], failed: undefined, isFailedWindow: true };
  }
  const answer = frame.values[at] as WindowAnswer;
  const { values, failed } = Array.isArray(answer) ? { values: answer, failed: undefined } : answer;
  const born = frame.children?.find(([position]) => position === at)?.[1] as [number, unknown][] | undefined;
  return { ...shared, values, failed, children: born && byParent(born, failed) };
}

/** Groups child tasks by the position of their parent, and drops those of parents that have failed. */
function byParent(born: readonly [number, unknown][], failed: readonly number[] = []): [number, unknown[]][] {
  const families = new Map<number, unknown[]>(born.map(([parent]) => [parent, []]));
  for (const parent of failed) families.delete(parent);
  for (const [parent, child] of born) families.get(parent)?.push(child);
  return [...families];
}
