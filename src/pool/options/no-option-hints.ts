import type { Hint } from '../../platform/option-rules.js';

/** Browsers get no hints, so that pages do not load code that only helps with typing errors. */
export const optionHint: Hint | undefined = undefined;
