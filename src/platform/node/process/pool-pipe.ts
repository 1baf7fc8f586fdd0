import { Buffer } from 'node:buffer';
import { writeSync } from 'node:fs';
import { Socket, type SocketConstructorOpts } from 'node:net';
import { encodeError } from '../../../base/wire/encode-error.js';
import type { DownFrame } from '../../../base/wire/worker-frames.js';
import type { WorkerWire } from '../../platform-types.js';
import { noticeOf } from '../../thread-notices.js';
import type { ParentPort } from '../../threads-js/expose-control.js';
import { MessageReader, toBytes } from './frame-bytes.js';
import { WorkerLeaseFile } from './lease-file.js';
import { DOWN, LEASES, UP, workerProcess } from './pipe-descriptors.js';

export { endReportsAtLoad } from './preload.js';

/** More than this does not arrive at once. */
const READ_BYTES = 262_144;

type Receive = (message: unknown) => void;

/** The end of a worker process of the pipes to its pool. It takes the place of the ports of a thread. */
export class PoolPipe implements ParentPort {
  private readonly socket: Socket;
  private readonly notices: Receive[] = [];
  private frames: Receive | undefined;
  /** Frames that have arrived before there was anybody to receive them. */
  private held: unknown[] = [];

  /** @param unreadable - called if a message cannot be read */
  constructor(unreadable: (error: unknown) => void) {
    const reader = new MessageReader((message) => this.receive(message), unreadable);
    this.socket = new Socket({
      fd: DOWN,
      readable: true,
      writable: false,
      // One buffer for all reads. A message that has arrived is copied from it.
      onread: {
        buffer: Buffer.allocUnsafeSlow(READ_BYTES),
        callback: (size: number, buffer: Uint8Array) => {
          reader.push((buffer as Buffer).subarray(0, size));
          return true;
        },
      },
    } as SocketConstructorOpts);
    this.socket.resume();
    const closed = (): void => {
      workerProcess()?.orphaned();
      this.receive(STOP);
    };
    this.socket.on('error', closed);
    this.socket.on('end', closed);
  }

  /** Writes a message at once, so that it arrives even if this process ends right afterwards. Waits while the pipe is full. */
  post(message: unknown): void {
    let rest: Uint8Array = toBytes(message);
    while (rest.length > 0) rest = rest.subarray(write(rest));
  }

  /** Adds a listener for notices. */
  listen(receive: Receive): void {
    this.notices.push(receive);
  }

  /** Opens the channel for frames. */
  open<Up>(receive: Receive): WorkerWire<Up> {
    // The caller needs what this returns before it can receive anything.
    queueMicrotask(() => {
      this.frames = receive;
      for (const frame of this.held) receive(frame);
      this.held = [];
    });
    return {
      // What a thread would move is copied.
      post: (frame) => this.post(frame),
      close: () => void this.socket.destroy(),
      unref: () => void this.socket.unref(),
      withLeaseFile(welcome) {
        const leaseFile = new WorkerLeaseFile(LEASES, welcome.concurrency);
        return { ...welcome, block: leaseFile.block, leaseFile };
      },
    };
  }

  private receive(message: unknown): void {
    if (noticeOf(message)) for (const receive of this.notices) receive(message);
    else if (this.frames) this.frames(message);
    else this.held.push(message);
  }
}

/** What a worker does when the process of its pool is gone: it gives up its tasks and runs its teardown. */
const STOP: DownFrame = { type: 'stop', abort: encodeError(new Error('the process of the pool is gone')) };

function write(bytes: Uint8Array): number {
  try {
    return writeSync(UP, bytes.subarray(0, MAX_WRITE));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Nobody reads any more. This process learns it in another way, and ends.
    if (code === 'EPIPE' || code === 'ECONNRESET') return bytes.length;
    if (code !== 'EAGAIN') throw error;
    Atomics.wait(SLEEP, 0, 0, 1);
    return 0;
  }
}

/** Node writes less than 2 GiB at once. */
const MAX_WRITE = 2 ** 30;

const SLEEP = new Int32Array(new SharedArrayBuffer(4));
