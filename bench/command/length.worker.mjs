// So cheap that reading weighs most. The sum of its results shows whether each format gave the same cells.
export default (row) => Object.values(row).reduce((length, cell) => length + cell.length, 0);
