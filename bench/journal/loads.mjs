const contestants = [
  { name: 'none', label: 'without a journal', pool: 'none' },
  { name: 'journal', label: 'with a journal', pool: 'journal' },
];

export const LOADS = [
  { name: 'files', title: 'SHA-256 of every file in node_modules', folder: 'node_modules', passes: 1, contestants },
  { name: 'small', title: 'SHA-256 of the small files of RxJS', folder: 'node_modules/rxjs', passes: 20, contestants },
  { name: 'ids', title: 'a million trivial tasks whose ids are hashes', contestants: [] },
  { name: 'incremental', title: 'a first run, and a rerun after 1 % of the tasks have changed', contestants: [] },
  { name: 'overhead', title: 'what `incremental` costs if the tasks are trivial', contestants: [] },
];
