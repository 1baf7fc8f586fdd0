import type { DeadLetter, PoolStatus, Quorum } from 'rearguard';
import { firstValueFrom, type Observable } from 'rxjs';
import { type CountCheck, checkCounts } from './check-counts.js';

/** The final state of one pool in the pipeline. */
export interface Stage {
  readonly name: string;
  readonly status: PoolStatus;
  readonly quorum: Quorum;
  readonly counts: CountCheck;
  readonly unread: Unread['files'];
}

/** The dead letters of a pool: the files that it could not read. */
export class Unread {
  readonly files: { readonly path: string; readonly error: unknown }[] = [];

  next({ task, error }: DeadLetter<string>): void {
    this.files.push({ path: task, error: error.cause ?? error });
  }
}

/** Reads the final state of a stopped pool, whose Observables still replay their last values. */
export async function stage(
  name: string,
  pool: { readonly status$: Observable<PoolStatus>; readonly quorum$: Observable<Quorum> },
  { files: unread }: Unread,
  results: number,
  scheduled: number | undefined,
): Promise<Stage> {
  const status = await firstValueFrom(pool.status$);
  const quorum = await firstValueFrom(pool.quorum$);
  return {
    name,
    status,
    quorum,
    unread,
    counts: checkCounts(status, { scheduled, results, deadLetters: unread.length }),
  };
}
