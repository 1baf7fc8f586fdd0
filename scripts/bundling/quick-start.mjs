// Plugins that shorten the start of a program: `npm run bench -- short`.
import { writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join, posix, relative, resolve } from 'node:path';
import { build } from 'rolldown';
import { applyEdits, bindings, importsOf } from './syntax.mjs';

/** An import of a module of Node also loads everything that it would load only when it is used, such as streams for `node:fs`. */
export const builtinsWithoutImport = () => ({
  name: 'builtins without import',
  resolveId: { filter: { id: /^node:/ }, handler: (id) => ({ id, external: true, moduleSideEffects: false }) },
  renderChunk(code) {
    const edits = importsOf(this.parse(code))
      .filter(({ source }) => isBuiltin(source.value))
      .map((node) => [node.start, node.end, bindings(node, `globalThis.process.getBuiltinModule(${node.source.raw})`)]);
    return applyEdits(code, edits);
  },
});

/** One character beyond ASCII makes V8 keep a whole file with two bytes for each, in every thread that loads it. */
export const asciiOnly = () => ({
  name: 'ascii only',
  // After `renderChunk`, Rolldown would print the characters again.
  generateBundle(_, bundle) {
    const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
    for (const chunk of Object.values(bundle)) chunk.code &&= chunk.code.replace(/[\x80-\uffff]/g, escaped);
  },
});

const RXJS = resolve('node_modules/rxjs/dist/esm');
/** These must be the same for the package and for its users: classes, schedulers and the configuration. The rest are functions without a state. */
const SHARED =
  /^internal\/(Observable|Subscriber|Subscription|(Behavior)?Subject|Scheduler|config|scheduler\/.*|util\/.*Error)$/;

/** Parcel knows no names that begin with #. `alias` in package.json can give it RxJS only in place of a file. */
const DOOR = 'peers/rxjs.js';

/**
 * Makes the bundle import `#rxjs`. For bundlers, that is RxJS. For Node it is peers/rxjs.cjs, which has only the functions that are used.
 * It is CommonJS, because that loads the shared files of RxJS in a third of the time that `import` takes.
 */
export function partsOfRxjs(plugins) {
  const used = new Set();
  const names = () => [...used].sort().join(', ');
  return {
    name: 'parts of rxjs',
    renderChunk(code, { fileName, imports }) {
      if (!imports.includes('rxjs')) return undefined;
      const { source, specifiers } = importsOf(this.parse(code)).find((node) => node.source.value === 'rxjs');
      for (const { imported } of specifiers) used.add(imported.name);
      const path = posix.relative(posix.dirname(fileName), DOOR).replace(/^\w/, './$&');
      return applyEdits(code, [[source.start, source.end, JSON.stringify(path)]]);
    },
    generateBundle() {
      this.emitFile({ type: 'prebuilt-chunk', fileName: DOOR, code: `export { ${names()} } from "#rxjs";\n` });
    },
    async writeBundle({ dir }) {
      await build({
        input: 'used',
        platform: 'node',
        // The file of tslib for Node defines its helpers as globals.
        resolve: { alias: { tslib: 'tslib/tslib.es6.mjs' } },
        treeshake: { moduleSideEffects: false },
        experimental: { attachDebugInfo: 'none' },
        plugins: [only(names()), ...plugins],
        output: { file: join(dir, 'peers/rxjs-parts.cjs'), format: 'cjs', comments: false },
      });
      // Node scans a CommonJS file that is imported for its names. For the whole code, that would take 30 ms.
      const members = [...used].sort().map((name) => `exports.${name} = parts.${name};\n`);
      writeFileSync(join(dir, 'peers/rxjs.cjs'), `const parts = require('./rxjs-parts.cjs');\n${members.join('')}`);
    },
  };
}

const only = (names) => ({
  name: 'only these names',
  resolveId(id, importer) {
    if (!importer) return id;
    if (!id.startsWith('.')) return undefined;
    const part = relative(RXJS, join(importer, '..', id)).replaceAll('\\', '/');
    return SHARED.test(part) ? { id: `rxjs/${part}`, external: true } : undefined;
  },
  load: (id) => (id === 'used' ? `export { ${names} } from ${JSON.stringify(join(RXJS, 'index.js'))};` : undefined),
});
