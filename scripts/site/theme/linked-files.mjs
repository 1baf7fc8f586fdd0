// Shows the files of the repository that pages link to, such as the examples.
import { mkdirSync, renameSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { PageEvent, RendererEvent } from 'typedoc';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const pathInRepository = (file) => relative(root, file).replaceAll('\\', '/');

/** The name of TypeDoc's copy of a file, in a link. Text has no anchors, so the link loses its own. */
const LINK_TO_COPY = /(?<=<a href="(?:\.\.\/)*media\/)([^"#]+)[^"]*/g;
const IMAGE = /\.(?:svg|png|jpg)$/;

export function showLinkedFiles(app) {
  // TypeDoc copies all files into one folder, with names such as `main-17.ts`. Each gets its path back, and the ending
  // `.txt`, because a server would offer it for download or take `.ts` for a video.
  const moves = new Map();
  app.renderer.on(PageEvent.END, (page) => {
    const originals = page.project.files.getNameToAbsoluteMap();
    page.contents = page.contents?.replaceAll(LINK_TO_COPY, (whole, encoded) => {
      const copy = decodeURI(encoded);
      if (IMAGE.test(copy)) return whole;
      moves.set(copy, `${pathInRepository(originals.get(copy))}.txt`);
      return encodeURI(moves.get(copy));
    });
  });
  app.renderer.on(RendererEvent.END, ({ outputDirectory }) => {
    const media = join(outputDirectory, 'media');
    for (const [copy, path] of moves) {
      mkdirSync(dirname(join(media, path)), { recursive: true });
      renameSync(join(media, copy), join(media, path));
    }
  });
}
