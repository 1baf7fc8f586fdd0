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

/** Hooks for Vite, which emits worker files for browser builds but not for server builds. */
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

/** Vite only detects `new Worker(new URL(…))`. Other URLs are rewritten to its worker import syntax. */
const importFromVite = (code: string, module: string, include: RegExp | undefined): ChangedCode | undefined =>
  replaceWorkerUrls(code, module, include, ({ path, isInWorker }, name) => {
    if (isInWorker) return undefined;
    return {
      text: `new URL(${name}, import.meta.url)`,
      statement: `import ${name} from ${JSON.stringify(`${path}?worker&url`)};`,
    };
  });
