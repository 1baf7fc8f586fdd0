import { asyncScheduler } from 'rxjs';
import type { UpFrame } from '../../src/base/protocol/frames.js';
import type { RunningLease } from '../../src/base/protocol/leases.js';
import type { Solve, SolverHooks } from '../../src/base/protocol/solver-types.js';
import type { LinkFault } from '../../src/options/types.js';
import { type InlineLinkConfig, inlineLinks } from '../../src/workers/inline-link.js';
import type { Link, Loss } from '../../src/workers/link.js';

interface Given extends Partial<InlineLinkConfig> {
  readonly hooks?: SolverHooks;
  readonly worker?: number;
  readonly links?: typeof inlineLinks;
}

/** An inline worker and everything that its link reports. */
export interface Watched {
  readonly link: Link;
  /** `ready`, `busy`, `outcomes 0`, `lost: reason`, `exited` …, each with the time if `clock` is given. */
  readonly observed: string[];
  readonly frames: UpFrame[];
  readonly losses: Loss[];
  /** The tasks that were running when the loss was reported. */
  running: readonly RunningLease[] | undefined;
  /** Resolves when the end of the worker was reported. */
  readonly over: Promise<void>;
}

export function watch(
  solve: Solve<never, unknown>,
  { hooks = {}, worker = 1, links = inlineLinks, ...config }: Given = {},
): Watched {
  const observed: string[] = [];
  const frames: UpFrame[] = [];
  const losses: Loss[] = [];
  const { clock } = config;
  const listener = (what: string) => observed.push(clock ? `${clock.now()} ${what}` : what);
  let resolve = () => {};
  const over = new Promise<void>((done) => {
    resolve = done;
  });
  const module = { solve: solve as Solve<unknown, unknown>, hooks };
  const defaults = { concurrency: 1, workerData: undefined, clock: asyncScheduler, faults: [], reportsMemory: false };
  const link = links({ module, ...defaults, ...config })(
    worker,
    {
      frame: (frame) => {
        frames.push(frame);
        listener(frame.type === 'outcomes' ? `outcomes ${frame.leases}` : frame.type);
      },
      lost: (loss) => {
        losses.push(loss);
        watched.running = link.running();
        listener(`lost: ${loss.reason}`);
        resolve();
      },
      exited: () => {
        listener('exited');
        resolve();
      },
    },
    0,
  );
  const watched: Watched = { link, observed, frames, losses, running: undefined, over };
  return watched;
}

export const fault = (
  direction: LinkFault['direction'],
  frame: number,
  kind: LinkFault['do'],
  more: Partial<LinkFault> = {},
): LinkFault => ({ direction, frame, do: kind, ...more });
