/** Minimum and maximum number of workers in a crew. */
export interface CrewSize {
  readonly min: number;
  readonly max: number;
}

/** Number of slots in a crew. */
export interface Headcount {
  /** Slots with a worker that is to stay, or with one that is about to start, and those that are down. */
  readonly filled: number;
  /** All slots, including those whose worker is leaving. */
  readonly slots: number;
}

/** Returns how many workers there should be if the current tasks could use `wanted`. */
export const targetSize = ({ min, max }: CrewSize, wanted: number): number => Math.min(max, Math.max(min, wanted));

/** Returns how many slots to add. A slot whose worker has not left yet counts against `max`. */
export const growth = ({ max }: CrewSize, target: number, { filled, slots }: Headcount): number =>
  Math.max(0, Math.min(target - filled, max - slots));

/** Returns how many workers are not needed. */
export const surplus = (target: number, { filled }: Headcount): number => Math.max(0, filled - target);
