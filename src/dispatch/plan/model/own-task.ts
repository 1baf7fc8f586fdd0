import type { MultiResultState, Task } from '../../../base/contract/task.js';

type Writable<V, K extends keyof V> = Omit<V, K> & { -readonly [Name in K]: V[Name] };

export type OwnProgress = Writable<MultiResultState, 'allowed' | 'received' | 'delivered'>;

/** A task as the plan sees it. To all others it is read-only. */
export type OwnTask = Writable<
  Omit<Task, 'several'>,
  'queuedAt' | 'leasedAt' | 'worker' | 'lease' | 'attempts' | 'losses' | 'suspect' | 'history'
> & { several: OwnProgress | undefined };
