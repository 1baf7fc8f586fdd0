const contestants = ['rearguard', 'piscina', 'tinypool', 'threads.js'].map((name) => ({
  name,
  label: name,
  pool: name,
}));

export const LOADS = [
  { name: 'serial', title: 'One call at a time', callers: 1, callsPerCaller: 5000, contestants },
  { name: 'sparse', title: 'One call every 2 ms', callers: 1, callsPerCaller: 600, pauseMs: 2, contestants },
  { name: 'busy', title: '64 concurrent callers', callers: 64, callsPerCaller: 400, contestants },
  {
    name: 'idle',
    title: 'One call at a time, with idle streams',
    callers: 1,
    callsPerCaller: 20_000,
    contestants: [
      { name: 'rearguard', label: 'no idle streams', pool: 'rearguard' },
      { name: 'idle-streams', label: '10,000 idle streams', pool: 'idle-streams', idleStreams: 10_000 },
    ],
  },
];
