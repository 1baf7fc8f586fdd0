// Each library makes an output from an image, and returns the image's width.
import fs from 'node:fs';
import { promisify } from 'node:util';
import extra from 'fs-extra';
import graceful from 'graceful-fs';
import sharp from 'sharp';
import writeAtomically from 'write-file-atomic';

graceful.gracefulify(fs);

const widthOf = (image) => Number(/width="(\d+)"/.exec(image)[1]);

const LIBRARIES = {
  async 'fs-extra'(input, output) {
    await extra.copy(input, 'drafts/image');
    await extra.move('drafts/image', output, { overwrite: true });
    return widthOf(await extra.readFile(output));
  },
  async 'graceful-fs'(input, output) {
    await promisify(graceful.writeFile)(output, await promisify(graceful.readFile)(input));
    return widthOf(graceful.readFileSync(output));
  },
  sharp: async (input, output) => (await sharp(input).png().toFile(output)).width,
  async 'write-file-atomic'(input, output) {
    await writeAtomically(output, fs.readFileSync(input));
    writeAtomically.sync('latest', String(Math.random()));
    return widthOf(fs.readFileSync(output));
  },
  none: () => globalThis.defaultWidth,
};

export default async ({ library, input, output }) => ({ [library]: await LIBRARIES[library](input, output) });
