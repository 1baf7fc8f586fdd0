/**
 * Objects to transfer to another thread instead of copying them, as with `postMessage`. Examples are an `ArrayBuffer`,
 * a `MessagePort` and a web stream.
 */
export type TransferList = readonly object[];
