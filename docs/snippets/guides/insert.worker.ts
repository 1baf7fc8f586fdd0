import { exposeBatchSolver } from 'rearguard/worker';

export default exposeBatchSolver(async (rows: { table: string; name: string }[]) => {
  // One statement for all rows would go here. If it throws, none of them is stored.
  if (rows.some(({ name }) => name === '')) throw new Error('a name is empty');
  return rows.map(({ table, name }) => `${name}: one of ${rows.length} into ${table}`);
});
