import { defer, switchMap } from 'rxjs';

defer(() => import('./primes.js'))
  .pipe(switchMap(({ countPrimes }) => countPrimes()))
  .subscribe((sum) => {
    document.body.textContent = `${sum} primes`;
  });
