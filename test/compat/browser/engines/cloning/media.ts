export const MIB = 2 ** 20;

const canvas = (): OffscreenCanvas => new OffscreenCanvas(512, 512);

/** Each function creates an object of 1 MiB. */
export const create = {
  ArrayBuffer: () => new ArrayBuffer(MIB),
  ImageData: () => new ImageData(512, 512),
  ImageBitmap: () => (canvas().getContext('2d') as OffscreenCanvasRenderingContext2D).canvas.transferToImageBitmap(),
  OffscreenCanvas: canvas,
  VideoFrame: () =>
    new VideoFrame(new ArrayBuffer(MIB), { format: 'RGBA', codedWidth: 512, codedHeight: 512, timestamp: 0 }),
  AudioData: () =>
    new AudioData({
      format: 'f32',
      sampleRate: 48_000,
      numberOfFrames: MIB / 4,
      numberOfChannels: 1,
      timestamp: 0,
      data: new ArrayBuffer(MIB),
    }),
};

export type Kind = keyof typeof create;

export const transferListOf = (media: object): object[] => [media instanceof ImageData ? media.data.buffer : media];

/** Whether an object is neither closed nor transferred. */
export function isOpen(media: object): boolean {
  const [owner = {}] = transferListOf(media);
  return ['byteLength', 'width', 'codedWidth', 'numberOfFrames'].some((key) => Reflect.get(owner, key) > 0);
}

/** Finds the instances of a class in a value without cycles. */
export function instancesIn(value: unknown, kind: Kind): object[] {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return [];
  return value.constructor.name === kind ? [value] : Object.values(value).flatMap((each) => instancesIn(each, kind));
}

/** Everything that this thread has received or cloned. */
export const copies: unknown[] = [];

export const openBitmaps = (): number => instancesIn(copies, 'ImageBitmap').filter(isOpen).length;

const clone = structuredClone;
globalThis.structuredClone = (value, options) => {
  const copy = clone(value, options);
  copies.push(copy);
  return copy;
};

/** Only its `toJSON` shows its data. */
export class Price {
  readonly #cents = 250;
  toJSON(): number {
    return this.#cents;
  }
}
