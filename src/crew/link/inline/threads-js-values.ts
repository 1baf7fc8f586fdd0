import { loadedSerializers } from '#platform';
import { registeredSerializers, type Serializers } from '../../../base/interop/threads-js-serializers.js';
import { encodeError } from '../../../base/wire/encode-error.js';
import type { DownFrame, EncodedError, UpFrame } from '../../../base/wire/worker-frames.js';

/** How the values of a worker of threads.js are treated. */
export interface ThreadsJsTerms {
  readonly spread?: boolean | undefined;
  /** Default: those that the program has registered. */
  readonly serializers?: Serializers | undefined;
}

/** Does to arguments and results what the main thread of threads.js does: it unwraps `Transfer`, and applies the serializers. */
export class ThreadsJsValues {
  private readonly serializers: Serializers;
  private readonly spread: boolean | undefined;
  private readonly unreadable: (cause: unknown) => void;
  private isDeaf = false;

  /** @param unreadable - called if a serializer throws at one of several results. No later frame is passed on. */
  constructor({ spread, serializers }: ThreadsJsTerms, unreadable: (cause: unknown) => void) {
    this.serializers = serializers ?? loadedSerializers?.() ?? registeredSerializers;
    this.spread = spread;
    this.unreadable = unreadable;
  }

  /** @throws what a serializer throws */
  down(frame: DownFrame): DownFrame {
    if (frame.type !== 'tasks' || frame.refusal) return frame;
    const argument = (value: unknown): unknown => this.serializers.serialize(unwrapped(value));
    const task = (value: unknown): unknown =>
      this.spread && Array.isArray(value) ? value.map(argument) : argument(value);
    return { ...frame, values: frame.values.map(task) };
  }

  up(frames: readonly UpFrame[]): UpFrame[] {
    const read: UpFrame[] = [];
    try {
      if (!this.isDeaf) for (const frame of frames) read.push(this.read(frame));
    } catch (cause) {
      this.isDeaf = true;
      this.unreadable(cause);
    }
    return read;
  }

  private read(frame: UpFrame): UpFrame {
    const result = (value: unknown): unknown => this.serializers.deserialize(value);
    if (frame.type === 'parts')
      return { ...frame, runs: frame.runs.map(([lease, from, values]) => [lease, from, values.map(result)]) };
    if (frame.type !== 'outcomes') return frame;
    const failed = new Set(frame.failed);
    const ended = new Set(frame.ended);
    // An error that a serializer has taken was thrown as a plain value.
    const thrown = (error: EncodedError): EncodedError =>
      error.map((part, at) => (at === 0 && part.kind === 'value' ? { ...part, value: result(part.value) } : part));
    const outcome = (value: unknown, at: number): unknown => {
      try {
        if (failed.has(at)) return thrown(value as EncodedError);
        return ended.has(at) ? value : result(value);
      } catch (error) {
        failed.add(at);
        return encodeError(error);
      }
    };
    const values = frame.values.map(outcome);
    return { ...frame, values, failed: failed.size > 0 ? [...failed].sort((a, b) => a - b) : undefined };
  }
}

/** `Transfer` is known by its two keys, because its symbol does not reach a host. */
function unwrapped(value: unknown): unknown {
  const { send, transferables } = (value ?? {}) as { send?: unknown; transferables?: unknown };
  return Array.isArray(transferables) && Object.keys(value as object).join() === 'send,transferables' ? send : value;
}
