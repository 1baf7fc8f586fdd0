// A turn of the event loop without the delay of a timer, in Node and in browsers.

export interface Port {
  onmessage: (() => void) | null;
  postMessage(data: unknown): void;
  start(): void;
  close(): void;
}

/**
 * Runs `work` in a new turn of the event loop, after the messages that have arrived. Returns a function that cancels
 * it.
 *
 * It sends itself a message, because timers take at least 1 ms in Node and 4 ms in browsers, and seconds in hidden
 * pages.
 */
export function nextTurn(work: () => void): () => void {
  const { port1, port2 } = new MessageChannel() as unknown as { port1: Port; port2: Port };
  const close = (): void => {
    port1.onmessage = null;
    port1.close();
  };
  port1.onmessage = () => {
    close();
    work();
  };
  // In WebKit, setting `onmessage` does not start the port if zone.js has patched that property.
  port1.start();
  port2.postMessage(undefined);
  return close;
}
