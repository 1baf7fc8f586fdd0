import { checkAll, isDuration, LONGEST_MS, need, nonNegativeMs, or, whole } from '../../../platform/option-rules.js';

/** A message on its way between the server of `inlineNats` and a host or a controller. */
export interface InlineMessage {
  /** Who sends it to the server, or gets it from there. */
  readonly role: 'controller' | 'host';
  /** The name of that host, or the id of that controller. */
  readonly name: string;
  /** A message from a controller to a host goes both ways, one after the other. */
  readonly direction: 'to-server' | 'from-server';
}

/** Options of `inlineNats`. An option that is `undefined` has its default. */
export interface InlineNatsOptions {
  /**
   * Which messages never arrive: a probability from 0 to 1, or a function that is asked for each message. Neither end
   * is told. Default 0.
   */
  readonly lose?: number | ((message: InlineMessage) => boolean) | undefined;
  /** Selects the messages that are lost by probability, a whole number from 0. Default 1. */
  readonly seed?: number | undefined;
  /**
   * Milliseconds that a message takes to or from the server, from 0, or a function that returns them. Later messages
   * on the same way wait behind it. Default 0.
   */
  readonly delay?: number | ((message: InlineMessage) => number) | undefined;
  /** Bytes that all runs together may reserve on the server, a whole number from 0. Default: no limit. */
  readonly storageBytes?: number | undefined;
  /** Maximum size of a message in bytes, like `max_payload` of a server: a whole number from 4,096. Default 1 MiB. */
  readonly maxMessageBytes?: number | undefined;
}

export interface Conditions {
  readonly storageBytes: number;
  readonly maxMessageBytes: number;
  /** Returns how long a message takes, or `undefined` if it is lost. */
  travelMs(message: InlineMessage): number | undefined;
}

/** Checks the options of `inlineNats`. */
export function conditionsOf(options: InlineNatsOptions | undefined): Conditions {
  const { lose, seed, delay, ...limits } = checkAll(options, {
    lose: numberOrRule<boolean>('a probability from 0 to 1', (given) => given >= 0 && given <= 1),
    seed: or(whole(0), 1),
    delay: numberOrRule<number>(`a number of milliseconds from 0, up to ${LONGEST_MS}`, isDuration),
    storageBytes: or(whole(0), Number.POSITIVE_INFINITY),
    maxMessageBytes: or(whole(4_096), 2 ** 20),
  });
  const random = seededRandom(seed);
  return {
    ...limits,
    travelMs(message) {
      if (typeof lose === 'number' ? random() < lose : lose(message)) return undefined;
      return typeof delay === 'number' ? delay : nonNegativeMs(delay(message), 'delay()');
    },
  };
}

const numberOrRule = <V>(wanted: string, test: (given: number) => boolean) =>
  or(
    need<number | ((message: InlineMessage) => V)>(
      `${wanted}, or a function`,
      (given: unknown) => typeof given === 'function' || (typeof given === 'number' && test(given)),
    ),
    0,
  );

/** The generator of Park and Miller. Its first number is skipped, because it is small for every small seed. */
function seededRandom(seed: number): () => number {
  const modulus = 2 ** 31 - 1;
  let state = (seed % (modulus - 1)) + 1;
  const next = (): number => {
    state = (state * 48_271) % modulus;
    return state / modulus;
  };
  next();
  return next;
}
