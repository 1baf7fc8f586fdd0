import { mapAsync, pullFrom } from 'rearguard';
import { insertInBatches } from './insert-in-batches.ts';

function* rows() {
  for (let id = 0; id < 1000; id++) yield { id, name: id === 142 ? '' : `user ${id}` };
}

let stored = 0;

pullFrom(rows)
  .pipe(
    insertInBatches(new URL('./insert.worker.ts', import.meta.url)),
    mapAsync(async ({ row, error }) => {
      if (error === undefined) {
        stored++;
      } else {
        console.log(`row ${row.id} was rejected: ${error}`);
        process.exitCode = 1;
      }
    }),
  )
  .subscribe({ complete: () => console.log(`${stored} rows stored`) });
