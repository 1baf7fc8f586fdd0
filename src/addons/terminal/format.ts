// Formats numbers, rates and durations for the progress display and the command line.

import prettyMs from 'pretty-ms';

const grouped = new Intl.NumberFormat('en');
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

/** The word for a task: `file`, `files`. */
export type Unit = readonly [one: string, many: string];

export const number = (value: number): string => grouped.format(value);

/** Formats a count, such as `1 file` or `1,200 files`. */
export const count = (value: number, [one, many]: Unit): string => `${number(value)} ${value === 1 ? one : many}`;

/** Formats a rate, such as `1.2M/s` or `0.25/s`. */
export const perSecond = (rate: number): string => `${short.format(rate)}/s`;

/** Formats a percentage, such as `62 %`. It never rounds up to 100. */
export const percent = (part: number, whole: number): string =>
  `${part < whole ? Math.min(Math.floor((part / whole) * 100), 99) : 100} %`;

/** Formats a duration, such as `840ms` or `4m 5s`. */
export function duration(ms: number): string {
  if (ms < 1000) return prettyMs(ms, { formatSubMilliseconds: ms < 1, unitCount: 1 });
  return prettyMs(ms, { secondsDecimalDigits: ms < 60_000 ? 1 : 0, keepDecimalsOnWholeSeconds: true, unitCount: 2 });
}

/** Like `duration`, but rounded to seconds, for estimates. */
export const roughDuration = (ms: number): string =>
  prettyMs(Math.max(Math.round(ms / 1000), 1) * 1000, { unitCount: 2 });

/** Short durations with two significant digits: `0.31ms`, `4.2ms`, `1.5s`. */
export function span(ms: number): string {
  if (ms >= 1000) return duration(ms);
  return `${ms < 9.95 ? Number(ms.toPrecision(2)) : Math.round(ms)}ms`;
}
