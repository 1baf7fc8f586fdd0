import { constants } from 'node:os';
import type { Signals } from '../../platform-types.js';

const UNSTOPPABLE: readonly string[] = ['SIGKILL', 'SIGSTOP'];
// SIGBREAK exists only on Windows. Code for all systems may listen to it without checking the platform.
const numbers: Readonly<Record<string, number>> = Object.assign({ SIGBREAK: 21 }, constants.signals);

/** The callbacks for one signal. */
interface SignalCallbacks {
  readonly all: Set<{ onSignal(): void }>;
  /** Calls all of them. It is the only listener of the process for this signal. */
  notify(): void;
}

/** The callbacks by signal. The process has one listener for each signal with callbacks, and none for the others. */
const callbacks = new Map<string, SignalCallbacks>();

function signalCallbacks(): SignalCallbacks {
  const all = new Set<{ onSignal(): void }>();
  return {
    all,
    notify() {
      // Callbacks added during the loop are not called, and neither are those removed by an earlier one.
      for (const member of [...all]) if (all.has(member)) member.onSignal();
    },
  };
}

/** The signals of this process. */
export const signals: Signals | undefined = {
  number: (signal) => (Object.hasOwn(numbers, signal) && !UNSTOPPABLE.includes(signal) ? numbers[signal] : undefined),
  listen: (signal, onSignal) => {
    const member = { onSignal };
    const existing = callbacks.get(signal);
    const { all, notify } = existing ?? signalCallbacks();
    all.add(member);
    if (!existing) {
      callbacks.set(signal, { all, notify });
      process.on(signal, notify);
    }
    return () => {
      if (!all.delete(member) || all.size > 0) return;
      callbacks.delete(signal);
      process.removeListener(signal, notify);
    };
  },
  exitCode: (code) => {
    process.exitCode = code;
  },
};
