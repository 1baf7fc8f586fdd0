/** The URL of an entry point of the build that is measured. `BENCH_BUILD` is the URL of the checkout that `--before` names. */
export const builtUrl = (entry) =>
  new URL(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/${entry}.js`, import.meta.url).href;

export const importBuilt = (entry) => import(builtUrl(entry));
