import {
  createPool,
  type DeadLetter,
  fromDemand,
  type Outcome,
  type PoolOptions,
  type PoolStatus,
  pullFrom,
  type Quorum,
  RearguardError,
  type SolveOptions,
  solveWith,
  TaskError,
  type WorkerOf,
  workerPool,
} from 'rearguard';
import { from, lastValueFrom, map, type Observable, toArray } from 'rxjs';

const worker: WorkerOf<typeof import('./solve.worker.js')> = new URL('./solve.worker.js', import.meta.url);
const poolOptions: PoolOptions = { size: 2 };
const letters: DeadLetter<number>[] = [];
const solveOptions: SolveOptions<number, number> = { deadLetters: { next: (letter) => letters.push(letter) } };

const workerPool$: Observable<number> = workerPool({
  scheduler: fromDemand((demand$) => demand$.pipe(map(() => 1))),
  worker,
  ...poolOptions,
});
void workerPool$;

const pool = createPool(worker, poolOptions);
const status$: Observable<PoolStatus> = pool.status$;
const quorum$: Observable<Quorum> = pool.quorum$;
void [status$, quorum$];

const one: number = await pool.run(1);
const two: number[] = await lastValueFrom(pullFrom([2]).pipe(solveWith(pool, solveOptions), toArray()));
const three: number[] = await lastValueFrom(from([3]).pipe(solveWith(pool), toArray()));
const four: Outcome<number, number>[] = [];
await lastValueFrom(from([4]).pipe(solveWith(pool, { onOutcome: (outcome) => four.push(outcome) })));
await pool.close();

const broken = new TaskError('no', 1, 1) instanceof RearguardError && letters.length > 0;
const values = four.map((outcome) => (outcome.status === 'done' ? outcome.value : outcome.task));
console.log(broken ? 'broken' : [one, ...two, ...three, ...values].join(' '));
