// npm run bench -- [<which>] [options]
const BENCHES = {
  affinity: async () => (await import('./affinity/index.mjs')).affinity,
  charts: async () => (await import('./speed/charts/index.mjs')).charts,
  commands: async () => (await import('./commands/index.mjs')).commands,
  differences: async () => (await import('./differences/index.mjs')).differences,
  faults: async () => (await import('./faults/index.mjs')).faults,
  features: async () => (await import('./features/index.mjs')).features,
  isolation: async () => (await import('./isolation.mjs')).isolation,
  jobs: async () => (await import('./jobs/index.mjs')).jobs,
  journal: async () => (await import('./journal/index.mjs')).journal,
  many: async () => (await import('./many/index.mjs')).many,
  nats: async () => (await import('./nats/index.mjs')).nats,
  neighbours: async () => (await import('./neighbours/index.mjs')).neighbours,
  pipeline: async () => (await import('./pipeline/index.mjs')).pipeline,
  processes: async () => (await import('./processes/index.mjs')).processes,
  status: async () => (await import('./status.mjs')).status,
  recycle: async () => (await import('./recycle.mjs')).recycle,
  scale: async () => (await import('./scale/index.mjs')).scale,
  short: async () => (await import('./short/index.mjs')).short,
  'slow-consumer': async () => (await import('./slow-consumer.mjs')).slowConsumer,
  webassembly: async () => (await import('./webassembly/index.mjs')).webassembly,
};

const speed = async (args) => (await import('./speed/index.mjs')).speed(args);

/** The jobs, and then the most telling loads of numbers. */
async function overview() {
  await (await BENCHES.jobs())([]);
  // The jobs were refused, because their packages are not installed.
  if (process.exitCode === 2) return;
  console.log();
  await speed([]);
  const minutes = (performance.now() / 60_000).toFixed(1);
  console.log(`\nThis took ${minutes} minutes. \`npm run bench -- --all\` has all loads of numbers, and all pools.`);
}

const [first = '', ...rest] = process.argv.slice(2);
if (Object.hasOwn(BENCHES, first)) await (await BENCHES[first]())(rest);
else if (first === '') await overview();
else if (first.startsWith('-')) await speed(process.argv.slice(2));
else {
  console.error(
    `npm run bench -- [${Object.keys(BENCHES).join(' | ')}]: got ${first}; without a name it measures speed`,
  );
  process.exitCode = 2;
}
