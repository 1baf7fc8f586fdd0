import { createPool, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { type Observable, of } from 'rxjs';

const worker = inlineWorker((page: { url: string; depth: number; owner?: string }) => page.url);
const scheduler = [{ url: '/', depth: 0 }];

// The function gets the task's type, and the results keep theirs.
const _urls$: Observable<string> = workerPool({ scheduler, worker, distinct: ({ url }) => url });
const _piped$: Observable<string> = of(...scheduler).pipe(solveWith(worker, { distinct: ({ depth }) => depth }));
of(...scheduler).pipe(solveWith(createPool(worker), { distinct: ({ depth }) => BigInt(depth) }));

// @ts-expect-error An object would be new in every task.
workerPool({ scheduler, worker, distinct: (page) => page });
// @ts-expect-error The field may be missing.
workerPool({ scheduler, worker, distinct: ({ owner }) => owner });
// @ts-expect-error The function must be synchronous.
workerPool({ scheduler, worker, distinct: async ({ url }) => url });
// @ts-expect-error A single call has no repeats.
createPool(worker).run({ url: '/', depth: 0 }, { distinct: String });
