import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { startThread } from '../../../../src/base/platform/browser/web-worker.js';
import type { RawThread } from '../../../../src/base/platform/types.js';
import { encodeError } from '../../../../src/base/protocol/errors.js';
import type { Notice } from '../../../../src/base/protocol/handshake.js';
import { postWithTransfer, type TransferPort, toTransfer } from '../../../../src/base/serialization/transfer.js';
import { waitUntil } from '../../../support/wait-for.js';

describe('a web worker', () => {
  /** A Web Worker that does nothing by itself. */
  class FakeWorker extends EventTarget {
    terminations = 0;
    postMessage(): void {}
    terminate(): void {
      this.terminations++;
    }
    says(rearguard: Notice): void {
      this.dispatchEvent(new MessageEvent('message', { data: { rearguard } }));
    }
  }

  let worker: FakeWorker;
  let thread: RawThread;
  let log: unknown[];

  beforeEach(() => {
    worker = new FakeWorker();
    log = [];
    thread = startThread(
      { kind: 'factory', create: () => worker },
      { name: 'test' },
      {
        message: () => undefined,
        unreadable: () => undefined,
        error: (error) => log.push(String(error)),
        exit: (_code, running) => log.push(running ? ['exit', ...running] : 'exit'),
      },
    );
  });
  afterEach(async () => {
    await thread.terminate();
    await waitUntil(() => log.flat().includes('exit'));
  });

  it('reports the exit and the running tasks of a worker that closes itself', () => {
    worker.says({ type: 'closed', running: [3] });
    expect(log).toEqual([['exit', 3]]);
    // It closes itself. Browsers may drop what a terminated worker has sent elsewhere.
    expect(worker.terminations).toBe(0);
  });

  it('reports the fatal error of a worker before its exit', () => {
    worker.says({ type: 'died', error: encodeError(new RangeError('no')), running: [] });
    expect(log).toEqual(['RangeError: no', ['exit']]);
  });
});

describe('posting with a transfer list', () => {
  /** Node's type declarations do not include this. */
  const { WebAssembly: wasm } = globalThis as unknown as {
    WebAssembly: { Memory: new (size: { initial: number }) => { buffer: ArrayBuffer } };
  };

  const { port1, port2 } = new MessageChannel();
  afterEach(() => {
    vi.unstubAllGlobals();
    while (receiveMessageOnPort(port2));
  });

  const warnings: string[] = [];
  const warnOnce = (code: string, message: () => string): void => void warnings.push(`${code}: ${message()}`);

  function send(values: unknown[], transfer: readonly object[] | undefined): unknown[] {
    warnings.length = 0;
    postWithTransfer(port1 as unknown as TransferPort, { type: 'tasks', values }, transfer, warnOnce);
    return receiveMessageOnPort(port2)?.message.values;
  }

  it('transfers buffers', () => {
    const bytes = new Uint8Array([1, 2]);
    expect(send([bytes], [bytes.buffer])).toEqual([new Uint8Array([1, 2])]);
    expect(bytes.byteLength).toBe(0);
    expect(warnings).toEqual([]);
  });

  it.each([
    ['a small Buffer', Buffer.from('abc')],
    ['a Buffer from zlib', gzipSync('x'.repeat(100_000))],
    ['WebAssembly memory', new Uint8Array(new wasm.Memory({ initial: 1 }).buffer, 0, 3)],
  ])('sends %s, with the other buffers in its list', (_, bytes) => {
    const copy = [...bytes];
    const other = new Uint8Array([1, 2]);
    const [value] = send([{ bytes, other }], [bytes.buffer, other.buffer]) as [
      { bytes: Uint8Array; other: Uint8Array },
    ];
    expect([...value.bytes]).toEqual(copy);
    expect([...value.other]).toEqual([1, 2]);
    if (bytes.byteLength > 0)
      expect(warnings).toEqual([expect.stringMatching(/^REARGUARD_BUFFER_NOT_TRANSFERRED: .* is copied/)]);
  });

  /** A port that cannot transfer `fixed`, as is the case for small Buffers in newer versions of Node. */
  function refusing(fixed: ArrayBuffer): TransferPort {
    const check = (transfer: readonly object[] = []): void => {
      if (transfer.includes(fixed))
        throw new DOMException('Cannot transfer object of unsupported type.', 'DataCloneError');
    };
    const { structuredClone } = globalThis;
    vi.stubGlobal('structuredClone', (value: unknown, options?: { transfer: object[] }) => {
      check(options?.transfer);
      return structuredClone(value, options as never);
    });
    return {
      postMessage: (frame, transfer) => {
        check(transfer);
        port1.postMessage(frame, transfer as never);
      },
    };
  }

  it('copies a buffer that the runtime cannot transfer, and warns', () => {
    warnings.length = 0;
    const fixed = new Uint8Array([3]);
    const other = new Uint8Array([1, 2]);
    const values = [{ list: [other, { fixed }] }];
    postWithTransfer(refusing(fixed.buffer), [0, values], [other.buffer, fixed.buffer], warnOnce);
    expect(receiveMessageOnPort(port2)?.message).toEqual([0, [{ list: [new Uint8Array([1, 2]), { fixed }] }]]);
    expect([other.byteLength, fixed.byteLength]).toEqual([2, 1]);
    expect(warnings).toEqual([expect.stringMatching(/^REARGUARD_BUFFER_NOT_TRANSFERRED: .* is copied/)]);
  });

  it('rejects what cannot be cloned, and keeps the buffers', () => {
    const bytes = new Uint8Array([1]);
    expect(() => send([bytes, () => 1], [bytes.buffer])).toThrow('could not be cloned');
    expect(() => send([bytes], [bytes.buffer, {}])).toThrow();
    expect(bytes.byteLength).toBe(1);
  });

  it('rejects a buffer that was already transferred', () => {
    const bytes = new Uint8Array([1]);
    send([bytes], [bytes.buffer]);
    expect(() => send([bytes], [bytes.buffer])).toThrow('item 0 of the transfer list was already transferred');
  });

  it('explains what to transfer instead of a view', () => {
    const bytes = new Uint8Array([1]);
    expect(() => send([bytes], [bytes])).toThrow('item 0 of the transfer list is a view: pass its .buffer');
  });

  it('does not copy shared memory', () => {
    const shared = new Uint8Array(new SharedArrayBuffer(1));
    const [received] = send([shared], toTransfer([shared.buffer])) as [Uint8Array];
    shared[0] = 7;
    expect(received[0]).toBe(7);
  });
});
