import { Image } from 'image-js';
import { exposeSolvers, transfer } from 'rearguard/worker';

const THUMBNAIL_SIZE = 400;

const filters = {
  smooth: (image) => image.medianFilter({ cellSize: 5, borderType: 'replicate' }),
  sketch: (image) => image.grey().derivativeFilter().invert().convertColor('RGBA'),
  mosaic: (image) => image.pixelate({ cellSize: 10 }),
  none: (image) => image,
} satisfies Record<string, (image: Image) => Image>;

export type Filter = keyof typeof filters;

/** Decodes a photo and scales it down. The full-size bitmap never leaves the worker. */
async function resize(file: File): Promise<ImageData> {
  const bitmap = await createImageBitmap(file);
  try {
    const scale = Math.min(1, THUMBNAIL_SIZE / Math.max(bitmap.width, bitmap.height));
    const width = Math.ceil(bitmap.width * scale);
    const height = Math.ceil(bitmap.height * scale);
    const context = createContext(width, height);
    context.imageSmoothingQuality = 'high';
    context.drawImage(bitmap, 0, 0, width, height);
    const pixels = context.getImageData(0, 0, width, height);
    return transfer(pixels, [pixels.data.buffer]);
  } finally {
    // A 12-megapixel bitmap takes 48 MB, which is too much to leave to the garbage collector.
    bitmap.close();
  }
}

/** Filters a thumbnail and compresses it, so that the gallery does not have to keep raw pixels. */
function applyFilter({ pixels, filter }: { pixels: ImageData; filter: Filter }): Promise<Blob> {
  const { width, height, data } = pixels;
  const filtered = filters[filter](new Image(width, height, { data, colorModel: 'RGBA' }));
  data.set(filtered.getRawImage().data);
  const context = createContext(width, height);
  context.putImageData(pixels, 0, 0);
  return context.canvas.convertToBlob({ type: 'image/webp', quality: 0.9 });
}

function createContext(width: number, height: number): OffscreenCanvasRenderingContext2D {
  const context = new OffscreenCanvas(width, height).getContext('2d');
  if (!context) throw new Error('This browser has no 2D canvas in workers.');
  return context;
}

export default exposeSolvers({ resize, applyFilter });
