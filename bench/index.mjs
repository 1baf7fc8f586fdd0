// npm run bench -- [<which>] [options]
const BENCHES = {
  affinity: async () => (await import('./affinity/index.mjs')).affinity,
  charts: async () => (await import('./speed/charts/index.mjs')).charts,
  commands: async () => (await import('./commands/index.mjs')).commands,
  differences: async () => (await import('./differences/index.mjs')).differences,
  faults: async () => (await import('./faults/index.mjs')).faults,
  features: async () => (await import('./features/index.mjs')).features,
  isolation: async () => (await import('./isolation.mjs')).isolation,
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

const [first = '', ...rest] = process.argv.slice(2);
if (Object.hasOwn(BENCHES, first)) await (await BENCHES[first]())(rest);
else if (first === '' || first.startsWith('-')) await (await import('./speed/index.mjs')).speed(process.argv.slice(2));
else {
  console.error(
    `npm run bench -- [${Object.keys(BENCHES).join(' | ')}]: got ${first}; without a name it measures speed`,
  );
  process.exitCode = 2;
}
