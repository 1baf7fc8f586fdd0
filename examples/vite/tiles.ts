import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { distinct, type Observable, switchMap } from 'rxjs';
import type solver from './tile.worker.ts';
import type { Tile } from './tile.worker.ts';

const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./tile.worker.ts', import.meta.url), { type: 'module' });

export const pool = createPool(worker, { size: 2, queueCapacity: 1 });

/** Lists the 9 × 9 tiles of a view, from its centre outwards. */
function tilesAround(centre: Tile) {
  const offsets = [-4, -3, -2, -1, 0, 1, 2, 3, 4];
  const distance = ({ x, y }: Tile) => Math.hypot(x - centre.x, y - centre.y);
  return offsets
    .flatMap((dy) => offsets.map((dx) => ({ x: centre.x + dx, y: centre.y + dy })))
    .sort((a, b) => distance(a) - distance(b));
}

export function renderTiles(centre$: Observable<Tile>) {
  return centre$.pipe(
    switchMap((centre) => pullFrom(tilesAround(centre))),
    distinct(({ x, y }) => `${x}/${y}`),
    solveWith(pool),
  );
}
