import { exposeSolvers } from 'rearguard/worker';

export default exposeSolvers({
  echo: (row: number) => row,
  fail: (row: number) => Promise.reject(new Error(`row ${row}`)),
  failBelowZero(row: number) {
    if (row < 0) throw new Error('negative');
    return row;
  },
  *count(rows: number) {
    for (let row = 0; row < rows; row++) yield row;
  },
});
