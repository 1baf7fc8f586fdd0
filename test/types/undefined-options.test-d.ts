// Under `exactOptionalPropertyTypes`, every option accepts `undefined`, which stands for its default.
import type * as core from 'rearguard';
import type { FileJournalOptions } from 'rearguard/journal';
import type * as nats from 'rearguard/nats';
import type { ProgressOptions } from 'rearguard/terminal';
import type { SolverHooks } from 'rearguard/worker';
import { expectTypeOf } from 'vitest';

/** The optional keys of `O` that cannot be set to `undefined`. */
type Refusing<O> = {
  [K in keyof O]-?: object extends Pick<O, K> ? (Record<K, undefined> extends Pick<O, K> ? never : K) : never;
}[keyof O];

expectTypeOf<Refusing<{ onEnd?(): void; size?: number | undefined }>>().toEqualTypeOf<'onEnd'>();

expectTypeOf<
  | Refusing<core.WorkerPoolOptions<string, number>>
  | Refusing<core.SolveOptions<string, number>>
  | Refusing<core.CreatePoolOptions>
  | Refusing<core.TaskOptions>
  | Refusing<core.CloseOptions>
  | Refusing<core.PullFromOptions>
  | Refusing<core.MapAsyncOptions>
  | Refusing<core.BatchOptions>
  | Refusing<core.DrainOnSignalsOptions>
  | Refusing<FileJournalOptions<string>>
  | Refusing<nats.ConsumeOptions>
  | Refusing<nats.NatsQueueOptions<string>>
  | Refusing<ProgressOptions>
  | Refusing<SolverHooks>
>().toBeNever();

// A callback may still declare a narrower parameter, as a method may.
const _narrowed: core.SolveOptions<string, number> = {
  onInterrupted(_reason: core.PoolClosedError & { cancelledTasks: readonly string[] }) {},
  onProgress(_percent: number) {},
};
