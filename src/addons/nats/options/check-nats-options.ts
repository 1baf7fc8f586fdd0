import { OptionError } from '../../../base/errors/error-classes.js';
import { asGiven } from '../../../base/interop/pollution.js';
import {
  checkAll,
  isRecord,
  LONGEST_MS,
  milliseconds,
  need,
  oneOf,
  or,
  type Rule,
  type Rules,
  refusal,
  whole,
} from '../../../platform/option-rules.js';
import {
  type CheckedPoolOptions,
  type CheckedSolveOptions,
  type CheckedWorker,
  callRules,
  checkCombination,
  checkPoolOptions,
  checkWindowLimits,
  checkWorker,
  fitToWindows,
  label,
  optionHint,
  poolRules,
  schedulerRule,
  solveRules,
} from '../../../pool/extension.js';
import type { NatsConnect, NatsPoolOptions, WhenLeft } from './nats-options.js';
import { type CheckedShared, checkSharedWindows, replicasRule, sharedRule } from './shared-limits.js';

/** The options of a controller after validation: those of a pool that has no workers of its own. */
export type CheckedController = CheckedPoolOptions & {
  readonly connection: NatsConnect;
  readonly ackWait: number;
  readonly hostTimeout: number;
  readonly version: string | undefined;
  readonly shared: CheckedShared | undefined;
};

interface RunOptions {
  readonly run: string;
  readonly scheduler: NatsPoolOptions<unknown, unknown>['scheduler'];
  readonly chunk: CheckedPoolOptions['batch'];
  readonly leaseTimeout: number;
  readonly replicas: number;
  readonly whenLeft: WhenLeft;
  readonly storageBytes: number;
  readonly storageTimeout: number;
}

/** `NatsPoolOptions` after validation, with defaults applied. */
export type CheckedRun = CheckedController &
  CheckedSolveOptions<unknown, unknown> &
  RunOptions & { readonly isNamed: boolean };

/** `ServeWorkersOptions` after validation, with defaults applied. */
export type CheckedHost = CheckedPoolOptions & {
  readonly connection: NatsConnect;
  readonly run: string | undefined;
  readonly worker: CheckedWorker;
  readonly host: string | undefined;
  readonly version: string | undefined;
  readonly labels: readonly string[];
  readonly slots: number;
};

const MIN_TIMEOUT_MS = 500;
/** Checks a timeout for missing signs of life. These are sent every sixth of it, so a shorter timeout could not be kept reliably. */
export const silenceTimeout: Rule<number> = need(
  `a number of milliseconds from ${MIN_TIMEOUT_MS}, up to ${LONGEST_MS}`,
  (given) => typeof given === 'number' && given >= MIN_TIMEOUT_MS && given <= LONGEST_MS,
);

export const connection: Rule<NatsConnect> = (given, option) => {
  if (typeof given === 'string' && given !== '') return given;
  if (isRecord(given)) return given;
  const what = 'an address such as "nats://127.0.0.1:4222", connection options, or a NatsConnection';
  throw given === undefined
    ? new OptionError(option, given, `${option} is missing: give ${what}`)
    : refusal(option, given, what);
};

export const identifier: Rule<string> = (given, option) => {
  if (typeof given === 'string' && /^[A-Za-z0-9-]{1,64}$/.test(given)) return given;
  if (given === undefined) throw new OptionError(option, given, `${option} is missing: give the pool a name`);
  throw refusal(option, given, 'a name of letters, digits and "-", up to 64');
};

const version: Rule<string> = need(
  'a text of 1 to 128 characters, such as "1.4.0"',
  (given: unknown) => typeof given === 'string' && given.length > 0 && given.length <= 128,
);

const labels: Rule<string[]> = (given, option) => {
  if (!Array.isArray(given)) throw refusal(option, given, 'an array of labels, such as ["gpu"]');
  return [...new Set(given.map((each, at) => label(each, `${option}[${at}]`)))].sort();
};

function controllerRules() {
  const { batch, checkClones, grace, policies, queueBytes, rate, serializer, stopTimeout, window } = poolRules({
    size: 1,
  });
  return {
    connection,
    name: identifier,
    queueCapacity: or(whole(1), 16_384),
    logs: or(oneOf('capture', 'ignore'), 'ignore' as const),
    ackWait: or(silenceTimeout, 10_000),
    hostTimeout: or(silenceTimeout, 3_000),
    version: or(version),
    shared: or(sharedRule()),
    ...{ batch, checkClones, grace, policies, queueBytes, rate, serializer, stopTimeout, window },
  };
}

const runRules = (): Rules<RunOptions> => ({
  run: or(identifier, 'main'),
  scheduler: schedulerRule(),
  chunk: poolRules({ size: 1 }).batch,
  leaseTimeout: or(silenceTimeout, 3_000),
  replicas: replicasRule,
  whenLeft: or(
    need<WhenLeft>('"cancel" or "keep"', (given) => ['cancel', 'keep'].includes(given)),
    'cancel' as const,
  ),
  storageBytes: or(whole(2 ** 17), 2 ** 30),
  storageTimeout: or(milliseconds, 30_000),
});

function hostRules(defaults: { size: number } = { size: 1 }, allowedProtocols: readonly string[] = []) {
  const {
    batch,
    grace,
    queueBytes,
    queueCapacity,
    rate,
    policies,
    window,
    spareWorkers,
    outageTimeout,
    serializer,
    ...ofWorkers
  } = poolRules(defaults);
  return {
    connection,
    ...ofWorkers,
    name: identifier,
    run: or(identifier),
    worker: (given: unknown) => checkWorker<unknown, unknown>(given, allowedProtocols),
    host: or(identifier),
    version: or(version),
    labels: or(labels, []),
    slots: or(whole(1)),
  };
}

type Elsewhere = readonly [rules: object, advice: string];

/** Checks options. One that belongs elsewhere is not called unknown: the error says where to give it. */
function checkOrPoint<O>(given: unknown, rules: Rules<O>, ...elsewhere: Elsewhere[]): O {
  try {
    return checkAll(given, rules, optionHint);
  } catch (error) {
    const option = error instanceof OptionError && !Object.hasOwn(rules, error.option) ? error.option : '';
    const advice = elsewhere.find(([others]) => Object.hasOwn(others, option))?.[1];
    // Without the value: `env` may hold secrets.
    throw advice ? new OptionError(option, undefined, `${option} ${advice}`) : error;
  }
}

function checkController<O>(given: unknown, rules: Rules<O>, ...elsewhere: Elsewhere[]): CheckedController & O {
  const all = { ...controllerRules(), ...rules } as unknown as Rules<CheckedController & O>;
  const ofHosts: Elsewhere = [hostRules(), 'belongs to the hosts: give it to serveWorkers, or to "rearguard host"'];
  const checked = { ...checkPoolOptions(undefined, { size: 0 }), ...checkOrPoint(given, all, ...elsewhere, ofHosts) };
  if (checked.window) checkWindowLimits(checked, checked.window.size);
  const { shared, window, perKey } = checked;
  if (shared && window) checkSharedWindows(shared, window.size);
  if (!shared?.perKey || ('key' in checked && !checked.key)) return checked;
  // One controller may use all of a shared limit.
  return { ...checked, perKey: { ...perKey, concurrency: perKey?.concurrency ?? shared.perKey.concurrency } };
}

/**
 * Validates the options of `natsPool` and applies the defaults.
 *
 * @throws OptionError: an option is missing, unknown or wrong; the first one found is reported.
 */
export function checkNatsPool(given: NatsPoolOptions<unknown, unknown>): CheckedRun {
  const checked = checkController<RunOptions & CheckedSolveOptions<unknown, unknown>>(
    given,
    { ...runRules(), ...solveRules() },
    [callRules(), 'limits calls: give it to openNatsPool'],
    [{ outcomes: true }, 'is a method: use openNatsPool(…).outcomes(tasks), or the option deadLetters'],
  );
  refuseBrokerOptions(checked);
  if (checked.shared?.ids)
    throw refusal('shared.ids', true, 'left out of a run, which stores its own results: give it to openNatsPool');
  const { batch = checked.chunk, resultCapacity = Math.max(checked.resultCapacity, checked.queueCapacity) } =
    asGiven(given);
  const fitted = fitToWindows(checked, checkCombination({ ...checked, batch, resultCapacity }), given);
  return { ...fitted, isNamed: given.run !== undefined };
}

/** Like `checkNatsPool`, for `openNatsPool`. */
export const checkOpenNatsPool = (given: unknown): CheckedController =>
  checkController(
    given,
    callRules(),
    [solveRules(), 'belongs to a stream or a call: give it to solve() or run()'],
    [runRules(), 'belongs to a run that is stored: give it to natsPool'],
  );

/**
 * Like `checkNatsPool`, for `serveWorkers`.
 *
 * @param defaults - `size`: the number of workers if the option is absent.
 * @param allowedProtocols - as in `checkWorker`.
 */
export function checkHost(
  given: unknown,
  defaults: { size: number },
  allowedProtocols: readonly string[],
): CheckedHost {
  const ofControllers = { ...controllerRules(), ...runRules(), ...callRules(), ...solveRules() };
  const advice = 'belongs to the controller: give it to natsPool or openNatsPool';
  const rules = hostRules(defaults, allowedProtocols) as unknown as Rules<CheckedHost>;
  const checked = checkOrPoint(given, rules, [ofControllers, advice]);
  const most = checked.size.max * checked.concurrency;
  return { ...checkPoolOptions(undefined, defaults), ...checked, slots: Math.min(most, checked.slots ?? most) };
}

/** @throws OptionError: the run has options for the messages of a broker */
function refuseBrokerOptions(options: { readonly payload?: unknown; readonly onOutcome?: unknown }): void {
  const option = (['payload', 'onOutcome'] as const).find((name) => options[name]);
  if (!option) return;
  const why = 'which passes over tasks that are done: a message that comes again would never be acknowledged';
  const advice = 'Give it to a stream of openNatsPool, or use processResult and deadLetters';
  const message = `${option} cannot be combined with natsPool, ${why}. A broker keeps its tasks itself. ${advice}`;
  throw new OptionError(option, options[option], message);
}
