import { readFileSync } from 'node:fs';

/** A plugin that turns the script of a page into a module that exports it as a text, and its style too. */
export const pageAsText = (styleFile) => ({
  name: 'page as text',
  generateBundle(_, bundle) {
    const [page] = Object.values(bundle);
    const texts = Object.entries({ script: page.code, style: readFileSync(styleFile, 'utf8') });
    page.code = texts.map(([name, text]) => `export const ${name} = ${JSON.stringify(text.trim())};\n`).join('');
  },
});
