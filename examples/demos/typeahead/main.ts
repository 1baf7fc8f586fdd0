import { catchError, distinctUntilChanged, from, fromEvent, map, of, startWith, switchMap } from 'rxjs';
import { input, render, renderPoolStatus } from './view.js';

// The import is dynamic, so that the pool is not part of the page's initial bundle.
const loaded$ = from(import('./pool.js'));

function matchesFor(query: string) {
  return loaded$.pipe(
    switchMap(({ search }) => search(query)),
    catchError((error: Error) => of(error)),
  );
}

fromEvent(input, 'input')
  .pipe(
    startWith(null),
    map(() => input.value.trim()),
    distinctUntilChanged(),
    switchMap((query) => (query ? matchesFor(query) : of(null))),
  )
  .subscribe(render);

loaded$.pipe(switchMap(({ pool }) => pool.status$)).subscribe(renderPoolStatus);
