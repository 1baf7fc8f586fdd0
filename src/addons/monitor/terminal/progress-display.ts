import type { Colors } from 'picocolors/types.js';
import type { PoolStatus, WorkerStatus } from '../../../base/types/pool-status.js';
import { fitLine, type Segment } from './fit-line.js';
import { count, duration, number, percent, perSecond, roughDuration, span } from './format-numbers.js';
import { type DisplayContext, finishedOf, isPresent, problemsOf, settledOf } from './progress-lines.js';

const LEVELS = [...'▁▂▃▄▅▆▇█'];
const SPINNER = [...'⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏'];
const MAX_WORKERS = 32;
const WORKERS = { one: 'worker', many: 'workers' };

/** Returns the lines of the display: progress, workers, problems and the user's details. */
export function displayLines(status: PoolStatus, context: DisplayContext): string[] {
  const lines = [progress(status, context), workersLine(status, context), problemsLine(status, context)];
  if (context.details !== '') lines.push(fitLine([{ text: context.details }], context.columns));
  return lines.filter((line) => line !== '');
}

function progress(status: PoolStatus, { unit, elapsedMs, columns, colors }: DisplayContext): string {
  const settled = settledOf(status);
  const { total, remainingTime, rate, phase } = status;
  const speed: Segment = { text: perSecond(rate), rank: 3 };
  const elapsed: Segment = { text: duration(elapsedMs), paint: colors.dim, rank: 5 };
  if (total === undefined || total === 0) {
    const spinner = SPINNER[Math.floor(elapsedMs / 100) % SPINNER.length] as string;
    const position = { text: count(finishedOf(status), unit) };
    return fitLine([{ text: spinner, paint: colors.cyan }, state(status, colors), position, speed, elapsed], columns);
  }
  const width = Math.min(Math.max(Math.floor(columns * 0.3), 6), 32);
  const filled = Math.floor((Math.min(settled, total) / total) * width);
  const paint = phase === 'failed' ? colors.red : colors.green;
  const bar: Segment = {
    text: '━'.repeat(filled) + '─'.repeat(width - filled),
    paint: (text) => paint(text.slice(0, filled)) + colors.dim(text.slice(filled)),
    rank: 1,
  };
  const done: Segment = { text: percent(settled, total).padStart(4), paint: colors.bold };
  const remaining: Segment | undefined =
    remainingTime === undefined || settled >= total
      ? undefined
      : { text: `${roughDuration(remainingTime)} left`, rank: 2 };
  const position: Segment = { text: `${number(settled)} of ${count(total, unit)}`, rank: 4 };
  return fitLine([bar, done, state(status, colors), remaining, position, speed, elapsed], columns);
}

/** Names a state that the user may not expect. */
function state({ phase, closing, paused }: PoolStatus, colors: Colors): Segment | undefined {
  if (phase === 'failed') return { text: 'stopping', paint: colors.red };
  if (closing) return { text: 'draining', paint: colors.yellow };
  return paused ? { text: 'paused', paint: colors.yellow } : undefined;
}

function workersLine({ workers, inFlight, queued, runTime }: PoolStatus, { columns, colors }: DisplayContext): string {
  const shown = workers.slice(0, MAX_WORKERS);
  const bars: Segment = {
    text: shown.map(level).join('') + (workers.length > MAX_WORKERS ? '…' : ''),
    paint: () =>
      shown.map((worker) => paintOf(worker, colors)(level(worker))).join('') +
      (workers.length > MAX_WORKERS ? '…' : ''),
  };
  const here = workers.filter(isPresent);
  return fitLine(
    [
      bars,
      {
        text: workers.length > 0 ? `${count(here.length, WORKERS)}: ${states(workers)}` : 'no workers',
      },
      { text: `${number(inFlight)} in flight, ${number(queued)} queued`, paint: colors.dim, rank: 1 },
      runTime && {
        text: `run time p50 ${span(runTime.p50)}, p99 ${span(runTime.p99)}`,
        paint: colors.dim,
        rank: 2,
      },
    ],
    columns,
  );
}

const level = ({ state, utilization }: WorkerStatus): string => {
  if (state === 'lost') return '✖';
  if (state === 'stopped' || state === 'starting') return '·';
  return LEVELS[Math.min(Math.floor(utilization * LEVELS.length), LEVELS.length - 1)] as string;
};

function paintOf({ state }: WorkerStatus, colors: Colors): (text: string) => string {
  if (state === 'busy') return colors.green;
  if (state === 'lost') return colors.red;
  return state === 'idle' ? colors.cyan : colors.dim;
}

/** Summarizes the worker states, as in `3 busy, 1 starting`. */
function states(workers: readonly WorkerStatus[]): string {
  const order = ['busy', 'idle', 'starting', 'stopping', 'stopped', 'lost'] as const;
  return order
    .map((state) => [workers.filter((worker) => worker.state === state).length, state] as const)
    .filter(([some]) => some > 0)
    .map(([some, state]) => `${some} ${state}`)
    .join(', ');
}

function problemsLine(status: PoolStatus, { columns, colors }: DisplayContext): string {
  const segments = problemsOf(status).map(({ text, isError }) => ({
    text,
    paint: isError ? colors.red : colors.yellow,
  }));
  return segments.length > 0 ? fitLine(segments, columns) : '';
}
