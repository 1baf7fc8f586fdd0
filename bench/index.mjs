// npm run bench -- [<which>] [options]
const BENCHES = {
  browser: async () => (await import('./browser/index.mjs')).browser,
  calls: async () => (await import('./calls/index.mjs')).calls,
  distributed: async () => (await import('./distributed/index.mjs')).distributed,
  faults: async () => (await import('./faults/index.mjs')).faults,
  functions: async () => (await import('./calls/functions.mjs')).functions,
  jobs: async () => (await import('./jobs/index.mjs')).jobs,
  journal: async () => (await import('./journal/index.mjs')).journal,
  loop: async () => (await import('./loop/index.mjs')).loop,
  network: async () => (await import('./network/index.mjs')).network,
  pipeline: async () => (await import('./pipeline/index.mjs')).pipeline,
  processes: async () => (await import('./processes/index.mjs')).processes,
  tables: async () => (await import('./tables.mjs')).tables,
  update: async () => (await import('./update.mjs')).update,
};

// Node reads this file at every start, which can add 50 ms to each process of every pool, and so hide their difference.
delete process.env.NODE_EXTRA_CA_CERTS;

const [name = 'jobs', ...args] = process.argv.slice(2);
if (Object.hasOwn(BENCHES, name)) await (await BENCHES[name]())(args);
else {
  console.error(`Unknown benchmark: ${name}. Usage: npm run bench -- <${Object.keys(BENCHES).join('|')}> [options]`);
  process.exitCode = 2;
}
