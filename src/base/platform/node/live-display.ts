// How output gets past the live display of `showProgress`. The display lies below the cursor, so whoever prints only
// has to erase from the cursor downwards first. This process does that itself, and tells its worker processes to.

import { Buffer } from 'node:buffer';

/**
 * Erases from the cursor to the end of the screen. It takes two steps, because tmux copies the screen to its history if
 * all of it is erased at once.
 */
export const ERASE_BELOW = '\u001b7\u001b[C\u001b[J\u001b8\u001b[K';

/** The displays are a property of `process`, because a pool may come from another copy of this library. */
const DISPLAYS = Symbol.for('rearguard.displays');

/** The live displays of this process. */
export function liveDisplays(): Set<object> {
  const holder = process as { [DISPLAYS]?: Set<object> };
  holder[DISPLAYS] ??= new Set();
  return holder[DISPLAYS];
}

/** Tells a worker process whether a display is shown. */
export interface DisplayMessage {
  readonly rearguardDisplay: boolean;
}

/**
 * Passes the writes to `process.stdout` and `process.stderr` through `around`, where these are terminals. Returns a
 * function that stops it.
 */
export function interceptTerminalWrites(
  around: (bytes: Uint8Array, write: (bytes: Uint8Array) => void) => void,
): () => void {
  let isActive = true;
  const restores = [...new Set([process.stdout, process.stderr])]
    .filter((stream) => stream.isTTY)
    .map((stream) => {
      const original = stream.write;
      const write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
        const writeUnchanged = (): boolean => Reflect.apply(original, stream, [chunk, ...rest]);
        if (!isActive || !chunk?.length) return writeUnchanged();
        const encoding = typeof rest[0] === 'string' ? (rest[0] as BufferEncoding) : undefined;
        const given = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
        // `around` may write other bytes than it was given. The caller still gets the stream's backpressure signal.
        let hasRoom = true;
        around(given, (bytes) => {
          hasRoom = bytes === given ? writeUnchanged() : Reflect.apply(original, stream, [bytes, ...rest]);
        });
        return hasRoom;
      };
      stream.write = write;
      return () => {
        // If other code has wrapped the method since, it still calls this one.
        if (stream.write === write) stream.write = original;
      };
    });
  return () => {
    isActive = false;
    for (const restore of restores) restore();
  };
}

const LINE_FEED = 10;

export const endsLine = (bytes: Uint8Array): boolean => bytes.at(-1) === LINE_FEED;
