import { replaceByFileUrls, type WatchContext } from './dev-server-urls.js';
import { type ChangedCode, replaceWorkerUrls } from './worker-urls.js';

/** The part of the plugin context of Rollup, Rolldown and Vite that is used. */
interface PluginContext extends WatchContext {
  emitFile(file: { readonly type: 'chunk'; readonly id: string }): string;
  getModuleIds(): Iterable<string>;
  error(message: string): never;
}

/** The arguments of the hook `resolveFileUrl`. */
interface FileUrl {
  /** The module that contains it. */
  readonly moduleId: string;
  readonly relativePath: string;
  readonly format: string;
}

export interface RollupHooks {
  buildStart(this: PluginContext, options: { readonly input: unknown }): void;
  resolveId(id: string): string | undefined;
  load(id: string): string | undefined;
  transform(this: PluginContext, code: string, id: string): ChangedCode | undefined;
  renderStart(
    this: PluginContext,
    options: { readonly inlineDynamicImports?: boolean; readonly codeSplitting?: unknown },
  ): void;
  readonly resolveFileUrl: { readonly order: 'pre'; handler(url: FileUrl): string | undefined };
}

/**
 * The prefix of virtual modules that export a worker's URL. Other plugins skip ids that start with NUL, which matters
 * because Nitro (Nuxt's server) replaces `import.meta` in all other modules.
 */
const ADDRESS = '\0bundled-worker:';

/** Hooks for Rollup and Rolldown that emit a chunk for each worker file. */
export function rollupHooks(include: RegExp | undefined): RollupHooks {
  let isNitroDev = false;
  return {
    buildStart({ input }) {
      isNitroDev = JSON.stringify({ input }).includes('/runtime/nitro-dev');
    },
    resolveId: (id) => (id.startsWith(ADDRESS) ? id : undefined),
    load: (id) =>
      id.startsWith(ADDRESS) ? `export default import.meta.ROLLUP_FILE_URL_${id.slice(ADDRESS.length)};` : undefined,
    transform(code, id) {
      // Nitro's dev build is a single file, so each worker would start the server again, recursively.
      if (isNitroDev) return replaceByFileUrls(this, code, id, include);
      return replaceWorkerUrls(code, id, include, ({ file }, name) => {
        const reference = this.emitFile({ type: 'chunk', id: file });
        return {
          text: `new URL(${name})`,
          statement: `import ${name} from ${JSON.stringify(ADDRESS + reference)};`,
        };
      });
    },
    renderStart({ inlineDynamicImports, codeSplitting }) {
      if (!inlineDynamicImports && codeSplitting !== false) return;
      if ([...this.getModuleIds()].some((id) => id.startsWith(ADDRESS)))
        this.error('Workers must be emitted as separate files: disable inlineDynamicImports and enable code splitting');
    },
    resolveFileUrl: {
      // Run before Vite's own hook, which would produce a URL relative to the site root.
      order: 'pre',
      handler({ moduleId, relativePath, format }) {
        if (!moduleId.startsWith(ADDRESS)) return undefined;
        return format === 'cjs'
          ? `require('node:url').pathToFileURL(__dirname + ${JSON.stringify(`/${relativePath}`)}).href`
          : // Nitro also replaces the text `import.meta.` in the output.
            `new URL(${JSON.stringify(relativePath)}, import.meta/**/.url).href`;
      },
    },
  };
}
