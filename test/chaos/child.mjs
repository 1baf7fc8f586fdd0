// Runs one plan in a separate process, for apart.mjs. The process ends by itself if the pool has released everything.

process.once('message', async ({ plan, stallMs }) => {
  const { run } = await import(plan.longLived ? './long-lived/run.mjs' : './run.mjs');
  const report = await run(plan, { stallMs, progress: (status, recorded) => process.send({ status, recorded }) });
  process.send({ report }, () => process.disconnect());
});
