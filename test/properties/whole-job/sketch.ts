// A sketch is the short form of a plan: only what differs from the plainest one. A failure prints it.
import { isDeepStrictEqual } from 'node:util';
import { type EarlierRun, PAGES, type Page, type Plan } from './plan.js';

type Journal = NonNullable<Plan['options']['journal']>;

export type Sketch = Partial<Omit<Plan, 'pages' | 'options' | 'pool' | 'earlierRuns'>> & {
  pages?: Record<number, Partial<Page>>;
  options?: Partial<Omit<Plan['options'], 'journal'>> & { journal?: Partial<Journal> };
  pool?: Partial<Plan['pool']>;
  earlierRuns?: (Partial<Omit<EarlierRun, 'stop'>> & { stop?: Partial<EarlierRun['stop']> })[];
};

const PLAIN_PAGE = { ms: 0, links: [], failsBy: 'throwing' };
const PLAIN_STOP = { how: 'kill', on: 'save', skip: 0 };
const PLAIN_RUN = { stop: {}, crashes: [], lacks: 0 };
const PLAIN_PLAN = {
  pages: {},
  source: 'array',
  readMs: 0,
  api: 'workerPool',
  options: {},
  pool: { size: 1 },
  steps: [],
  consumer: 'saveWith',
  saveMs: 0,
  earlierRuns: [{}],
};

export function fromSketch(sketch: Sketch): Plan {
  const { pages, earlierRuns, ...rest } = { ...PLAIN_PLAN, ...sketch } as Required<Sketch>;
  return {
    ...rest,
    pages: Array.from({ length: PAGES }, (_, page) => ({ ...PLAIN_PAGE, ...pages[page] })),
    earlierRuns: earlierRuns.map((run) => ({ ...PLAIN_RUN, ...run, stop: { ...PLAIN_STOP, ...run.stop } })),
  } as Plan;
}

export function toSketch(plan: Plan): Sketch {
  const pages = plan.pages.map((page, at) => [at, differences(page, PLAIN_PAGE)] as const);
  return differences(
    {
      ...plan,
      pages: Object.fromEntries(pages.filter(([, page]) => Object.keys(page).length > 0)),
      earlierRuns: plan.earlierRuns.map((run) =>
        differences({ ...run, stop: differences(run.stop, PLAIN_STOP) }, PLAIN_RUN),
      ),
    },
    PLAIN_PLAN,
  );
}

function differences(given: object, plain: Record<string, unknown>): object {
  const entries = Object.entries(withoutUndefined(given) as object);
  return Object.fromEntries(entries.filter(([name, value]) => !isDeepStrictEqual(value, plain[name])));
}

function withoutUndefined(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return Object.fromEntries(entries.map(([name, each]) => [name, withoutUndefined(each)]));
}
