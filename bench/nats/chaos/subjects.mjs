// What a seed runs. The source of the run `main` is the one that is struck.
import { judge, judgeQueue } from './judge.mjs';

export const SUBJECTS = {
  natsPool: {
    host: 'host',
    source: 'controller',
    // With shared limits, a second run competes for them.
    runsOf: ({ features }) => (features.includes('shared') ? ['main', 'other'] : ['main']),
    /** The error with which a source must end if another one took its place while it was cut off. */
    replaced: 'ReplacedError',
    judge: (settings, run, lines, status) =>
      judge(settings, {
        results: lines(`${run}.results`),
        dispatch: lines(`${run}.dispatch`),
        attempts: run === 'main' ? lines('attempts') : [],
        status,
      }),
  },
  queue: {
    host: 'consumer',
    source: 'publisher',
    runsOf: () => ['main'],
    judge: (settings, run, lines) => judgeQueue(settings, lines(`${run}.results`)),
  },
};
