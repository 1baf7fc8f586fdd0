import { defer, filter, forkJoin, fromEvent, map, merge, share, startWith, takeUntil, tap } from 'rxjs';
import { byId } from '../shared/element.js';
import type { Filter } from './image.worker.js';

const SAMPLES = import.meta.glob<string>('./samples/*.jpg', { eager: true, import: 'default' });

const picker = byId<HTMLInputElement>('files');
const select = byId<HTMLSelectElement>('filter');

byId('choose').addEventListener('click', () => {
  // Without this, choosing the same files again would not fire `change`.
  picker.value = '';
  picker.click();
});
// Cancelling `dragover` makes the page a drop target.
document.addEventListener('dragover', (event) => event.preventDefault());

const picked$ = fromEvent(picker, 'change').pipe(map(() => picker.files));
const dropped$ = fromEvent<DragEvent>(document, 'drop').pipe(
  tap((event) => event.preventDefault()),
  map((event) => event.dataTransfer?.files),
);
const chosen$ = merge(picked$, dropped$).pipe(
  map((files) => Array.from(files ?? [])),
  filter((files) => files.length > 0),
  share(),
);
const samples$ = defer(() => forkJoin(Object.entries(SAMPLES).map(fetchSample)));

export const files$ = merge(samples$.pipe(takeUntil(chosen$)), chosen$);
export const filter$ = fromEvent(select, 'change').pipe(
  startWith(null),
  map(() => select.value as Filter),
);
export const cancel$ = fromEvent(byId('cancel'), 'click');

async function fetchSample([path, url]: [string, string]): Promise<File> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url} answered with ${response.status}`);
  return new File([await response.blob()], path.replace('./samples/', ''));
}
