import { exposeSolver } from 'rearguard/worker';

export type Row = { id: number; name: string };
export type RowResult = { row: Row; error?: string };

class ConstraintError extends Error {}

/** Replace this with your INSERT statement. It must store all rows or none. */
async function insert(rows: Row[]): Promise<void> {
  if (rows.some(({ name }) => name === '')) throw new ConstraintError('name must not be empty');
}

async function insertOrSplit(rows: Row[]): Promise<RowResult[]> {
  try {
    await insert(rows);
    return rows.map((row) => ({ row }));
  } catch (error) {
    // Other errors, such as a lost connection, are not caused by a row.
    if (!(error instanceof ConstraintError)) throw error;
    if (rows.length === 1) return rows.map((row) => ({ row, error: error.message }));
    const half = Math.ceil(rows.length / 2);
    return [
      ...(await insertOrSplit(rows.slice(0, half))),
      ...(await insertOrSplit(rows.slice(half))),
    ];
  }
}

export default exposeSolver(insertOrSplit);
