import type { DeadLetter } from 'rearguard';
import type { Job } from './constructors.js';

export const range = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

export const jobs = (count: number, details: Partial<Job> = {}): Job[] => range(count).map((n) => ({ ...details, n }));

export const sorted = (values: readonly unknown[]): unknown[] => [...values].sort((a, b) => Number(a) - Number(b));

/** An endless scheduler that counts the calls it receives. */
export function endlessJobs(details: Partial<Job> = {}) {
  const scheduler = {
    pulled: 0,
    released: 0,
    [Symbol.iterator]: (): Iterator<Job> => ({
      next: () => ({ done: false, value: { ...details, n: scheduler.pulled++ } }),
      return: () => ({ done: true, value: scheduler.released++ }),
    }),
  };
  return scheduler;
}

/** An observer that collects dead letters. */
export function deadLetterCollector() {
  const letters: DeadLetter<Job>[] = [];
  return { letters, next: (letter: DeadLetter<Job>) => void letters.push(letter) };
}
