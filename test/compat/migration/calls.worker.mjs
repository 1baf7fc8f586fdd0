export const echo = (value) => value;

export function hold(cells) {
  Atomics.store(cells, 0, 1);
  Atomics.wait(cells, 1, 0);
}
