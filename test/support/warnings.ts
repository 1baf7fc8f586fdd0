import { type MockInstance, onTestFinished, vi } from 'vitest';

/** Intercepts the warnings of the process until the test ends. */
export function spyOnWarnings(): MockInstance<typeof process.emitWarning> {
  const spy = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => spy.mockRestore());
  return spy;
}

/** Collects the warnings of the process until the test ends. */
export const warnings = () => spyOnWarnings().mock.calls;
