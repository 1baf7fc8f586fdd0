import { exposeSolver, transfer } from 'rearguard/worker';

export type Tile = { x: number; y: number };

const SIZE = 256;

/** Draws one tile of an endless pattern of rings. */
export default exposeSolver(({ x, y }: Tile) => {
  const image = new ImageData(SIZE, SIZE);
  for (let row = 0; row < SIZE; row++) {
    for (let column = 0; column < SIZE; column++) {
      const radius = Math.hypot(x * SIZE + column, y * SIZE + row);
      image.data[(row * SIZE + column) * 4 + 3] = 128 + 127 * Math.sin(radius / 10);
    }
  }
  return transfer({ x, y, image }, [image.data.buffer]);
});
