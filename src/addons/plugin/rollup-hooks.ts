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
 * The name of a module that exports the address of a worker. Other plugins leave modules alone whose name begins like this.
 * Nitro, the server of Nuxt, replaces `import.meta` in all others.
 */
const ADDRESS = '\0bundled-worker:';

/** Hooks for Rollup and Rolldown that make a chunk of each worker file. */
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
      // It puts everything into one file. Each worker would start the server again, and the server its workers.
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
        this.error('Workers need files of their own: turn inlineDynamicImports off, and code splitting on');
    },
    resolveFileUrl: {
      // Before Vite, whose address would begin at the root of the site.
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
