import { mkdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { type ChangedCode, replaceWorkerUrls } from './worker-urls.js';

/** The parts of esbuild's types that are used. */
interface OutputFile {
  readonly path: string;
  readonly contents: Uint8Array;
  readonly text: string;
}
interface BuildOptions {
  readonly absWorkingDir?: string;
  readonly outdir?: string;
  readonly outfile?: string;
  readonly assetNames?: string;
  readonly format?: string;
  readonly platform?: string;
  readonly outExtension?: Readonly<Record<string, string>>;
  readonly define?: Readonly<Record<string, string>>;
  readonly [option: string]: unknown;
}
interface PluginBuild {
  readonly initialOptions: BuildOptions;
  readonly esbuild: {
    build(options: BuildOptions): Promise<{
      readonly outputFiles: readonly OutputFile[];
      readonly metafile: { readonly inputs: object };
    }>;
  };
  onResolve(
    options: { readonly filter: RegExp; readonly namespace?: string },
    resolve: (request: { readonly path: string; readonly resolveDir: string; readonly pluginData: string }) => object,
  ): void;
  onLoad(
    options: { readonly filter: RegExp; readonly namespace: string },
    load: (module: { readonly path: string; readonly pluginData: string }) => object,
  ): void;
  /** @param end - gets no `outputFiles` if esbuild writes them itself */
  onEnd(end: (result: { readonly outputFiles?: OutputFile[] }) => Promise<void>): void;
}

const SUFFIX = '?worker-url';
/** Modules that export the URL of a bundled worker. */
const URLS = 'worker-url';
/** The bundled workers. */
const BUNDLES = 'bundled-worker';

/**
 * esbuild exposes an output path only through an import. Each URL is therefore replaced by an import of a virtual
 * module, which in turn imports the bundled worker.
 */
export const importBundles = (code: string, module: string, include: RegExp | undefined): ChangedCode | undefined =>
  replaceWorkerUrls(code, module, include, ({ path }, name) => {
    return { text: `${name}()`, statement: `import ${name} from ${JSON.stringify(path + SUFFIX)};` };
  });

/** Bundles each imported worker in a separate build, with the same options. */
export function bundleImported(build: PluginBuild, inline: boolean): void {
  const { initialOptions } = build;
  const isForNode = initialOptions.platform === 'node';
  const isCommonJs = isForNode && (initialOptions.format ?? 'cjs') === 'cjs';
  const {
    absWorkingDir = '',
    outdir = dirname(initialOptions.outfile ?? ''),
    assetNames = '[name]-[hash]',
  } = initialOptions;
  /** The base directory for paths in a worker's code. */
  const folder = resolve(absWorkingDir, outdir, inline ? '' : dirname(assetNames));
  /** Files that workers import, such as WebAssembly, and the workers that they start themselves. */
  const assets = new Map<string, OutputFile>();

  build.onResolve({ filter: /\?worker-url$/ }, ({ path, resolveDir }) => ({
    path: join(resolveDir, path.slice(0, -SUFFIX.length)),
    namespace: URLS,
  }));
  build.onLoad({ filter: /./, namespace: URLS }, ({ path: file }) => {
    // There is no `import.meta.url` in CommonJS.
    const program = isCommonJs ? 'pathToFileURL(__filename).href' : 'import.meta.url';
    const parameter = isForNode ? `;program=\${Buffer.from(${program}).toString('base64url')}` : '';
    const url = inline ? `\`data:text/javascript${parameter};base64,\${worker}\`` : `worker, ${program}`;
    const lines = [`import worker from 'bundled-worker';`, `export default () => new URL(${url});`];
    if (isCommonJs) lines.unshift(`import { pathToFileURL } from 'node:url';`);
    return { contents: lines.join('\n'), pluginData: file };
  });

  build.onResolve({ filter: /^bundled-worker$/, namespace: URLS }, ({ pluginData: file }) => {
    // The name of the output is made from this path.
    const extension = initialOptions.outExtension?.['.js'] ?? '.js';
    const name = basename(file).replace(/\.[cm]?[jt]sx?$/, extension);
    return { path: join(dirname(file), name), namespace: BUNDLES, pluginData: file };
  });
  build.onLoad({ filter: /./, namespace: BUNDLES }, async ({ path: outfile, pluginData: file }) => {
    const { outdir: _, sourcemap, ...options } = initialOptions;
    const { outputFiles, metafile } = await build.esbuild.build({
      ...options,
      ...(inline ? isForNode && asDataModule(options) : { assetNames: basename(assetNames) }),
      entryPoints: [file],
      entryNames: '[name]',
      outfile,
      splitting: false,
      sourcemap: sourcemap && 'inline',
      write: false,
      metafile: true,
    });
    const code = outputFiles.find(({ path }) => path === outfile)?.text;
    for (const output of outputFiles) {
      const path = join(folder, relative(dirname(outfile), output.path));
      if (output.path !== outfile) assets.set(path, { ...output, path });
    }
    const watchFiles = Object.keys(metafile.inputs);
    if (!inline) return { contents: code, loader: 'file', watchFiles };
    // Otherwise each line of a stack trace contains the URL, which holds the entire source.
    const contents = `${code}\n//# sourceURL=${encodeURI(basename(file))}\n`;
    // Node 20 ignores everything after the first question mark of a `data:` URL, and base64 has none.
    return { contents, loader: 'base64', watchFiles };
  });

  build.onEnd(async ({ outputFiles }) => {
    if (outputFiles) outputFiles.push(...assets.values());
    else {
      for (const { path, contents } of assets.values()) {
        await mkdir(dirname(path), { recursive: true });
        await writeFile(path, contents);
      }
    }
  });
}

/**
 * Options for a worker that becomes a `data:` URL. Such a module can only import Node's built-in modules, so the worker
 * is built as CommonJS and wrapped in a module function. It resolves other packages relative to the main bundle, whose
 * location is a parameter of the URL.
 */
const asDataModule = ({ define }: BuildOptions): BuildOptions => ({
  format: 'cjs',
  define: { ...define, 'import.meta.url': 'moduleUrl' },
  banner: {
    js: `import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
const moduleUrl = Buffer.from(/program=([\\w-]*)/.exec(import.meta.url)[1], 'base64url').toString();
const file = fileURLToPath(moduleUrl);
const commonJs = { exports: {} };
((exports, require, module, __filename, __dirname) => {`,
  },
  footer: {
    js: '})(commonJs.exports, createRequire(moduleUrl), commonJs, file, dirname(file));',
  },
});
