import { type ChangedCode, replaceWorkerUrls } from './worker-urls.js';

/** The part of a compiler of webpack or Rspack that is used. */
interface Compiler {
  readonly options: { module?: { parser?: { javascript?: { worker?: unknown } } } };
}

/**
 * webpack and Rspack make a chunk of a worker file only where code starts a worker with its URL, and what counts as a start can be configured.
 * Here it is a call that returns the URL. They also set `type` to `undefined` if the chunk is no ES module, and then the URL tells the pool.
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
