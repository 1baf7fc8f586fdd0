import { defer, switchMap } from 'rxjs';

const bar = document.querySelector('progress') as HTMLProgressElement;
const output = document.querySelector('output') as HTMLOutputElement;

defer(() => import('./primes.ts'))
  .pipe(switchMap(({ countPrimes }) => countPrimes()))
  .subscribe({
    next({ sum, progress }) {
      bar.value = progress;
      output.textContent = `${sum} primes`;
    },
    error(error) {
      output.textContent = String(error);
    },
  });
