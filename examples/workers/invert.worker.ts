import { exposeSolver, transfer } from 'rearguard/worker';

export default exposeSolver((pixels: Uint8Array<ArrayBuffer>) => {
  for (let i = 0; i < pixels.length; i++) pixels[i] = 255 - (pixels[i] ?? 0);
  return transfer(pixels, [pixels.buffer]);
});
