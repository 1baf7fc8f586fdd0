// Loading a library gives two functions:
//   work(n)   does some work that grows with n, from 1 to `LARGE`, and returns what the library returns, if possible without a copy
//   refuse()  makes an ordinary mistake, which the library answers with an error
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

export const LARGE = 2_000;

const require = createRequire(import.meta.url);
const fileOf = (path) => readFileSync(new URL(`./node_modules/${path}`, import.meta.url));

/** The pixels of a grey square with sides of n. */
const square = (n) => new Uint8Array(4 * n * n).fill(n);
const TEXT = new TextEncoder().encode('This is a text and nothing else.');

export const versionOf = (name) => JSON.parse(fileOf(`${name}/package.json`)).version;

export const LIBRARIES = {
  async '@jsquash/png'() {
    const { default: encode, init } = await import('@jsquash/png/encode.js');
    const { decode } = await import('@jsquash/png/decode.js');
    await init(fileOf('@jsquash/png/codec/pkg/squoosh_png_bg.wasm'));
    return {
      work: async (n) => (await decode(await encode({ data: square(n), width: n, height: n }))).data,
      refuse: () => decode(TEXT),
    };
  },

  async mupdf() {
    const { ColorSpace, Document, Pixmap } = await import('mupdf');
    let pixmap;
    return {
      work(n) {
        pixmap?.destroy();
        pixmap = new Pixmap(ColorSpace.DeviceRGB, [0, 0, n, n], true);
        pixmap.clear(n % 256);
        return pixmap.getPixels();
      },
      refuse: () => Document.openDocument(TEXT, 'application/pdf'),
    };
  },

  async '@imagemagick/magick-wasm'() {
    const { ImageMagick, initializeImageMagick, MagickColor, MagickFormat } = await import('@imagemagick/magick-wasm');
    await initializeImageMagick(fileOf('@imagemagick/magick-wasm/dist/x86/magick.wasm'));
    return {
      work: (n) =>
        ImageMagick.read(new MagickColor(n % 256, 0, 0), n, n, (image) =>
          image.write(MagickFormat.Rgba, (data) =>
            // The data is freed when this callback returns.
            Object.assign(data.slice(), { copiedFrom: data.buffer }),
          ),
        ),
      refuse: () => ImageMagick.read(TEXT, () => undefined),
    };
  },

  async 'wasm-vips'() {
    const { Image } = await (await import('wasm-vips')).default({ dynamicLibraries: [] });
    return {
      work(n) {
        const image = Image.newFromMemory(square(n), n, n, 4, 'uchar');
        const bytes = image.writeToMemory();
        image.delete();
        return bytes;
      },
      refuse: () => Image.newFromBuffer(TEXT),
    };
  },

  async '@resvg/resvg-wasm'() {
    const { initWasm, Resvg } = await import('@resvg/resvg-wasm');
    await initWasm(fileOf('@resvg/resvg-wasm/index_bg.wasm'));
    return {
      work(n) {
        const svg = new Resvg(`<svg xmlns="http://www.w3.org/2000/svg" width="${n}" height="${n}"/>`);
        const image = svg.render();
        const { pixels } = image;
        image.free();
        svg.free();
        return pixels;
      },
      refuse: () => new Resvg(TEXT),
    };
  },

  async pyodide() {
    const python = await (await import('pyodide')).loadPyodide();
    let buffer;
    return {
      work(n) {
        buffer?.release();
        const bytes = python.runPython(`bytes([${n % 256}]) * ${4 * n * n}`);
        buffer = bytes.getBuffer();
        bytes.destroy();
        return buffer.data;
      },
      refuse: () => python.runPython('1 / 0'),
    };
  },

  async 'quickjs-emscripten'() {
    const context = (await (await import('quickjs-emscripten')).getQuickJS()).newContext();
    const evaluate = (code) => context.unwrapResult(context.evalCode(code));
    let bytes;
    return {
      work(n) {
        bytes?.dispose();
        bytes = evaluate(`new Uint8Array(${4 * n * n}).fill(${n}).buffer`).consume((it) => context.getArrayBuffer(it));
        return bytes.value;
      },
      refuse: () => evaluate('unknown()'),
    };
  },

  async 'sql.js'() {
    const database = new (await require('sql.js')()).Database();
    return {
      work: (n) => database.exec('select ?', [square(n)])[0].values[0][0],
      refuse: () => database.exec('select * from missing'),
    };
  },

  async 'brotli-wasm'() {
    const { compress, decompress } = require('brotli-wasm');
    return { work: (n) => decompress(compress(square(n), { quality: 1 })), refuse: () => decompress(TEXT) };
  },

  async tiktoken() {
    const encoding = require('tiktoken').get_encoding('gpt2');
    return {
      work: (n) => encoding.encode(`${n} words `.repeat(Math.ceil((n * n) / 40))),
      refuse: () => encoding.encode('<|endoftext|>'),
    };
  },
};
