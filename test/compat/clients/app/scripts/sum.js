/*! @license MIT */
const sumOf = (numbers) => numbers.reduce((total, number) => total + number, 0);

console.log(sumOf(globalThis.numbers));
