import { batch, mapAsync, pullFrom } from 'rearguard';

const rows = [
  { table: 'users', id: 1 },
  { table: 'orders', id: 2 },
  { table: 'users', id: 3 },
];

// Simulates an INSERT statement, which can write to only one table.
async function insert(sameTable: typeof rows) {
  console.log(sameTable);
}

const inserted$ = pullFrom(rows).pipe(batch({ count: 100, key: (row) => row.table }), mapAsync(insert));

inserted$.subscribe();
