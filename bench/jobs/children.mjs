/** For each job with child tasks, what returns the child that a result calls for, or undefined if there is none. */
const CHILDREN = {
  chains: (result) => (result.left >= 0 ? result : undefined),
};

/** That function for this process's job, or undefined if the job has no child tasks. */
export const childOf = CHILDREN[process.env.BENCH_LOAD];
