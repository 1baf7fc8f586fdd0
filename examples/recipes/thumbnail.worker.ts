import { Jimp } from 'jimp';
import { exposeSolver, transfer } from 'rearguard/worker';

export interface Photo {
  readonly name: string;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** Scales a picture to fit into 160 × 160. Its bytes are transferred in both directions, not copied. */
export default exposeSolver(async ({ name, bytes }: Photo) => {
  const image = await Jimp.read(bytes.buffer);
  image.scaleToFit({ w: 160, h: 160 });
  // A Buffer may share its memory with other Buffers, so copy it into memory that can be transferred.
  const small = Uint8Array.from(await image.getBuffer('image/jpeg'));
  const { width, height } = image;
  return transfer({ name, width, height, bytes: small }, [small.buffer]);
});
