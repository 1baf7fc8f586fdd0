// Tells objects from primitives and functions.

export const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Whether a value is a primitive that arrives as it is. A symbol does not, because it cannot be cloned. */
export const needsNoCopy = (value: unknown): boolean => Object(value) !== value && typeof value !== 'symbol';
