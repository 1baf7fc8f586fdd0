// Runs one plan in a separate process, for apart.mjs. The process ends by itself if the pool has released everything.

process.once('message', async ({ plan, stallMs }) => {
  const { run } = await import(plan.lasting ? './lasting/run.mjs' : './run.mjs');
  const report = await run(plan, { stallMs, progress: (status, booked) => process.send({ status, booked }) });
  process.send({ report }, () => process.disconnect());
});
