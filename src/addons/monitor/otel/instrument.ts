import type { Meter, Tracer } from '@opentelemetry/api';
import type { Observable } from 'rxjs';
import { metrics, trace } from '#opentelemetry';
import { OptionError } from '../../../base/errors/error-classes.js';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { PoolStatus } from '../../../base/types/pool-status.js';
import { checkAll, need, or, type Rule, type Rules } from '../../../platform/option-rules.js';
import { meters } from './metrics.js';
import { Spans } from './spans.js';

/** A pool that can be instrumented, as returned by `createPool` or `workerPool`. */
export interface Instrumentable {
  readonly status$: Observable<PoolStatus>;
}

/** Options of `instrument`. An option that is `undefined` has its default. */
export interface InstrumentOptions {
  /** Name of the pool in attributes and in the names of spans. Default `rearguard`. */
  readonly name?: string | undefined;
  /**
   * Which spans are created: one for each attempt of a task, one for each batch that is handed to a worker, or none.
   * Use `'batch'` for large numbers of tiny tasks. Default `'task'`.
   */
  readonly spans?: 'task' | 'batch' | 'none' | undefined;
  /** Tracer that creates the spans. Default: the tracer `rearguard` of the global provider. */
  readonly tracer?: Tracer | undefined;
  /** Meter that records the metrics. Default: the meter `rearguard` of the global provider. */
  readonly meter?: Meter | undefined;
}

/**
 * Reports metrics and spans of a pool to OpenTelemetry.
 *
 * The parent of a task's span is the span that was active when `run` was called or the stream was subscribed to. Call
 * `instrument` before that. If the worker file uses `traced`, spans that solvers create are children of the task's
 * span.
 *
 * Instrumentation adds overhead to every task, so it is not suitable for millions of tasks per second.
 *
 * @param pool - what `createPool` or `workerPool` returned.
 * @param options - what to report, and where.
 * @returns a function that stops the reporting.
 * @throws OptionError: an option is unknown or invalid.
 * @example
 * {@includeCode ../../../../docs/snippets/guides/otel.ts}
 */
export function instrument(pool: Instrumentable, options?: InstrumentOptions): () => void {
  const { name, spans, tracer, meter } = checkAll<Checked>(options, RULES);
  const observe = observeMethodOf(pool);
  const metered = meters(meter ?? metrics.getMeter('rearguard'), name, () => statusNow(pool));
  const stops = [metered.stop, observe(metered.observer)];
  if (spans !== 'none') {
    const tracing = new Spans(tracer ?? trace.getTracer('rearguard'), name, spans);
    stops.push(observe(tracing), () => tracing.stop());
  }
  return () => {
    for (const stop of stops.splice(0)) stop();
  };
}

function observeMethodOf(pool: Instrumentable): (observer: Observer) => () => void {
  const { observe } = pool as { observe?(observer: Observer): () => void };
  if (typeof observe === 'function') return observe.bind(pool);
  throw new OptionError('pool', pool, 'pool must be the return value of createPool or workerPool');
}

function statusNow(pool: Instrumentable): PoolStatus {
  let status: PoolStatus | undefined;
  pool.status$
    .subscribe((latest) => {
      status = latest;
    })
    .unsubscribe();
  return status as PoolStatus;
}

interface Checked {
  readonly name: string;
  readonly spans: 'task' | 'batch' | 'none';
  readonly tracer: Tracer | undefined;
  readonly meter: Meter | undefined;
}

const SPANS: readonly unknown[] = ['task', 'batch', 'none'];

const optionalWith = <V>(what: string, method: keyof V): Rule<V | undefined> =>
  or(need<V>(what, (value: V | null) => typeof value?.[method] === 'function'));

const RULES: Rules<Checked> = {
  name: or(
    need<string>('a string', (value) => typeof value === 'string'),
    'rearguard',
  ),
  spans: or(
    need<Checked['spans']>(`one of ${SPANS.join(', ')}`, (value) => SPANS.includes(value)),
    'task',
  ),
  tracer: optionalWith<Tracer>('a Tracer of @opentelemetry/api', 'startSpan'),
  meter: optionalWith<Meter>('a Meter of @opentelemetry/api', 'createCounter'),
};
