import { onTestFinished, vi } from 'vitest';

/** Collects the warnings of the process until the test ends. */
export const warnings = () => {
  const spy = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
};
