// The loads. `task` makes the task of each call, and `transferList` names the buffers that it hands over.
// With `warmUp`, each caller first makes that many calls, which are not timed. A load with `values`
// is one of `pipelines.mjs`. With `overHttp`, each caller is a connection of `http.mjs`.
const contestant = (name) => ({ name, label: name, pool: name });
const pools = ['rearguard', 'piscina', 'tinypool'].map(contestant);
const contestants = [...pools, contestant('threads.js')];

/** One call at a time, once V8 has compiled the code. */
const warm = (name, title, more) => ({
  name,
  title,
  callers: 1,
  warmUp: 5000,
  callsPerCaller: 20_000,
  contestants: pools,
  ...more,
});
const computing = (steps, calls) => ({ task: (id) => ({ id, steps }), warmUp: calls / 2, callsPerCaller: calls });

const server = { callers: 8, callsPerCaller: 750, task: (id) => ({ id, steps: 80_000 }) };
const transfer = {
  callers: 8,
  callsPerCaller: 200,
  task: (id) => ({ id, steps: 400_000, bytes: new Uint8Array(2 ** 20) }),
  transferList: ({ bytes }) => [bytes.buffer],
  contestants: pools,
};

export const LOADS = [
  { name: 'start', title: 'Start a pool, run a task on each worker and stop', contestants: pools },
  { name: 'serial', title: 'One call at a time, the first 5,000', callers: 1, callsPerCaller: 5000, contestants },
  warm('empty', 'One call at a time, warm'),
  warm('short', 'One short task at a time, warm', computing(15_000, 6000)),
  warm('long', 'One long task at a time, warm', computing(400_000, 600)),
  warm('one-core', 'One call at a time, warm, on one core', { core: '0' }),
  warm('contended', 'One call at a time, warm, beside two busy processes', {
    busyProcesses: 2,
    callsPerCaller: 10_000,
  }),
  { name: 'sparse', title: 'One call every 2 ms', callers: 1, callsPerCaller: 600, pauseMs: 2, contestants },
  { name: 'server', title: '8 concurrent callers, short tasks, the first 6,000', ...server, contestants },
  warm('server-warm', '8 concurrent callers, short tasks, warm', { ...server, warmUp: 2250 }),
  { name: 'busy', title: '64 concurrent callers', callers: 64, callsPerCaller: 400, contestants },
  warm('http', 'An HTTP server with 32 connections and tasks of 0.1 ms, warm', {
    overHttp: true,
    callers: 32,
    warmUp: 200,
    callsPerCaller: 400,
    task: (id) => ({ id, steps: 30_000 }),
  }),
  { name: 'transfer', title: 'Transfer 1 MiB per call, the first 1,600', ...transfer },
  warm('transfer-warm', 'Transfer 1 MiB per call, warm', { ...transfer, warmUp: 800 }),
  { name: 'observable', title: '`run$` in `mergeMap`, 64 at a time', values: 25_000, contestants: pools },
  {
    name: 'mapAsync',
    title: 'A pipeline with `mapAsync` before and after the pool',
    values: 50_000,
    contestants: pools,
  },
].map((load) => ({ task: (id) => ({ id }), ...load }));
