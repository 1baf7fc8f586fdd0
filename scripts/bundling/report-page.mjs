import { readFileSync } from 'node:fs';

/** A plugin that turns the script and style sheet of a page into a module that exports them as strings. */
export const pageAsText = (styleFile) => ({
  name: 'page as text',
  generateBundle(_, bundle) {
    const [page] = Object.values(bundle);
    const texts = Object.entries({ script: page.code, style: readFileSync(styleFile, 'utf8') });
    page.code = texts.map(([name, text]) => `export const ${name} = ${JSON.stringify(text.trim())};\n`).join('');
  },
});
