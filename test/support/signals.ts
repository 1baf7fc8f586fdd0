import { onTestFinished, vi } from 'vitest';
import { receivedSignal } from '../../src/base/platform/node/exit-code.js';
import { signals } from '../../src/base/platform/node/signals.js';
import type { Signals } from '../../src/base/platform/types.js';

/**
 * Calls the listeners of a signal in this process. The process outlives the drain, so its warning of that is turned
 * off: it would arrive during a later test. The signal is forgotten when the test ends.
 */
export function emitSignal(signal: NodeJS.Signals): void {
  const spy = vi.spyOn(signals as Signals, 'expectExit').mockReturnValue();
  onTestFinished(() => {
    spy.mockRestore();
    process.exitCode = undefined;
    // The library forgets a signal when it finds no exit code.
    receivedSignal();
  });
  process.emit(signal, signal);
}
