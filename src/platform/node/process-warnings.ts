import process from 'node:process';

const warned = new Set<string>();

/** Emits a process warning. */
export const warn = (message: string): void => process.emitWarning(message, 'RearguardWarning');

/** Emits a process warning about something that is allowed but rarely intended, once for each code. `--disable-warning=CODE` hides it. */
export function warnOnce(code: string, message: () => string): void {
  if (warned.has(code)) return;
  warned.add(code);
  process.emitWarning(message(), { type: 'RearguardWarning', code });
}
