// The ledger is a file to which the hosts of every engine append a line when a task begins. All times come from the machine's clock.
import { appendFileSync, readFileSync } from 'node:fs';

export const now = () => performance.timeOrigin + performance.now();

export const begin = (ledger, host, n) => appendFileSync(ledger, `${host} ${n} ${now()}\n`);

/** @returns {{ host: string, n: number, at: number }[]} */
export function begun(ledger) {
  return readFileSync(ledger, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [host, n, at] = line.split(' ');
      return { host, n: Number(n), at: Number(at) };
    });
}
