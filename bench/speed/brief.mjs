/** The loads that are measured by default, beside the jobs. Each has the three fastest other pools for Node at their best setting, and the fastest code by hand. */
const BRIEF = {
  tiny: ['hand-1024', 'poolifier', 'tinypool-16', 'piscina-16'],
  '100us': ['hand-tuned', 'poolifier-tuned', 'tinypool-16', 'piscina-16'],
  'run-1': ['hand', 'workerpool', 'piscina', 'tinypool'],
  'run-64': ['hand', 'poolifier', 'tinypool-16', 'piscina-16'],
  'move-16MB': ['hand', 'workerpool', 'piscina', 'tinypool'],
};

/** Returns only those loads of a plan. It keeps all their contestants if the command line has chosen them. */
export const briefOf = ({ loads, own }) =>
  loads
    .filter(({ load }) => load.name in BRIEF)
    .map(({ load, contestants }) => ({
      load,
      contestants: contestants.filter(
        ({ name, file }) => own.only !== undefined || file === 'rearguard' || BRIEF[load.name].includes(name),
      ),
    }));
