import { type ChangedCode, replaceWorkerUrls } from './worker-urls.js';

/** The part of a compiler of webpack or Rspack that is used. */
interface Compiler {
  readonly options: { module?: { parser?: { javascript?: { worker?: unknown } } } };
}

/**
 * webpack and Rspack emit a worker chunk only where a URL is passed to a worker constructor, but that syntax is
 * configurable. This call is registered as one, and simply returns the URL. The bundler also sets `type` to `undefined`
 * if the chunk is not an ES module, which the pool then reads from the URL.
 */
const START = 'Object.assign';

export const markWorkerUrls = (code: string, module: string, include: RegExp | undefined): ChangedCode | undefined =>
  replaceWorkerUrls(code, module, include, ({ text, isInWorker }) =>
    isInWorker ? undefined : { text: `${START}(${text}, { type: 'module' })` },
  );

export function recognizeWorkerUrls({ options }: Compiler): void {
  options.module ??= {};
  options.module.parser ??= {};
  options.module.parser.javascript ??= {};
  const { javascript } = options.module.parser;
  // `...` stands for the default of the bundler.
  const known = Array.isArray(javascript.worker) ? javascript.worker : ['...'];
  javascript.worker = [...known, `${START}()`];
}
