/** Imports an entry point of the build that is measured. `BENCH_BUILD` is the URL of the checkout that `--before` names. */
export const importBuilt = (entry) => import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/${entry}.js`);
