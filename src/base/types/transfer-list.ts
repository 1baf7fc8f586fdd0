/**
 * Objects that are moved to the other thread instead of being copied, as `postMessage` takes them: `ArrayBuffer`,
 * `MessagePort`, streams and others.
 */
export type TransferList = readonly object[];
