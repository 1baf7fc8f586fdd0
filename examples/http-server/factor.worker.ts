import { setImmediate as nextTurn } from 'node:timers/promises';
import { exposeSolver, type TaskContext } from 'rearguard/worker';

/** A number and its prime factors, the smallest first. */
export interface Factors {
  readonly of: bigint;
  readonly primes: bigint[];
}

const DIVISIONS_PER_TURN = 100_000;

/** Trial division. It is slow on purpose, and returns to the event loop regularly, so that it can be aborted. */
async function factor(of: bigint, { signal }: TaskContext<bigint>): Promise<Factors> {
  if (of < 2n) throw new RangeError(`${of} has no prime factors: use an integer of at least 2`);
  const primes: bigint[] = [];
  let rest = of;
  let divisions = 0;
  for (let divisor = 2n; divisor * divisor <= rest; divisor += divisor === 2n ? 1n : 2n) {
    while (rest % divisor === 0n) {
      primes.push(divisor);
      rest /= divisor;
    }
    if (++divisions % DIVISIONS_PER_TURN === 0) {
      await nextTurn();
      signal.throwIfAborted();
    }
  }
  if (rest > 1n) primes.push(rest);
  return { of, primes };
}

export default exposeSolver(factor);
