const contestants = [
  { name: 'none', label: 'Without a journal', pool: 'none' },
  { name: 'rearguard', label: 'First run', pool: 'rearguard' },
  { name: 'resume', label: 'Resuming the finished job', pool: 'resume' },
  { name: 'replay', label: 'Emitting all results again', pool: 'replay' },
];

export const LOADS = [{ name: 'rows', title: 'One task that yields a million rows', rows: 1_000_000, contestants }];
