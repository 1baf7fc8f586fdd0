/** Work of a chosen length. 15,000 steps take about 0.05 ms. */
export function sumOfRoots(steps) {
  let sum = 0;
  for (let n = 0; n < steps; n++) sum += Math.sqrt(n);
  return sum;
}
