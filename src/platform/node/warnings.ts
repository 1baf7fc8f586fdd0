// Warnings of the library, which Node emits on `process`.

import { escapeControls } from '../../errors.js';

/** Emits a process warning. */
export const warn = (message: string): void => process.emitWarning(escapeControls(message), 'RearguardWarning');

const warned = new Set<string>();

/**
 * Emits a process warning about something that is allowed but rarely intended, once for each code and subject.
 * `--disable-warning=CODE` hides it.
 */
export function warnOnce(code: string, message: () => string, subject = ''): void {
  if (warned.has(code + subject)) return;
  warned.add(code + subject);
  process.emitWarning(escapeControls(message()), { type: 'RearguardWarning', code });
}
