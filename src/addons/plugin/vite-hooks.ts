import { replaceByFileUrls } from './dev-server-urls.js';
import { type RollupHooks, rollupHooks } from './rollup-hooks.js';
import { type ChangedCode, replaceWorkerUrls } from './worker-urls.js';

interface ViteHooks extends Omit<RollupHooks, 'transform'> {
  configResolved(config: { readonly command: 'build' | 'serve' }): void;
  transform(
    this: ThisParameterType<RollupHooks['transform']>,
    code: string,
    id: string,
    options?: { readonly ssr?: boolean },
  ): ChangedCode | undefined;
}

/** Vite makes files of workers for pages, but not for servers. */
export function viteHooks(include: RegExp | undefined): ViteHooks {
  const { transform, ...hooks } = rollupHooks(include);
  let isBuild = false;
  return {
    configResolved({ command }) {
      isBuild = command === 'build';
    },
    transform(code, id, options) {
      if (!options?.ssr) return importFromVite(code, id, include);
      return isBuild ? transform.call(this, code, id) : replaceByFileUrls(this, code, id, include);
    },
    ...hooks,
  };
}

/** Vite itself finds only `new Worker(new URL(…))`. It offers an import for the rest. */
const importFromVite = (code: string, module: string, include: RegExp | undefined): ChangedCode | undefined =>
  replaceWorkerUrls(code, module, include, ({ path, isInWorker }, name) => {
    if (isInWorker) return undefined;
    return {
      text: `new URL(${name}, import.meta.url)`,
      statement: `import ${name} from ${JSON.stringify(`${path}?worker&url`)};`,
    };
  });
