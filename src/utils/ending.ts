// The end of a stream, a pool or a wait, as a value.

/** How something ended: undefined for completion. An error `isGraceful` if it only reports a graceful shutdown. */
export type Ending = { readonly error: unknown; readonly isGraceful?: true } | undefined;
