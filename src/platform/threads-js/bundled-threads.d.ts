// Declares the part of threads.js 1.7.0 that the build bundles into dist/threads-js: see scripts/build.mjs.
declare module '#threads-js/spawn' {
  export function spawn(worker: object): Promise<Record<string, (...args: unknown[]) => PromiseLike<void>>>;
  export function Transfer(payload: unknown, transferables: readonly unknown[]): unknown;
}
declare module '#threads-js/expose' {
  export function expose(
    methods: object,
    port: {
      post(message: unknown, transfer?: readonly unknown[]): void;
      listen(receive: (message: unknown) => void): void;
    },
  ): void;
}
