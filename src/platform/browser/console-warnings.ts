const warned = new Set<string>();

/** Writes a warning to the console. */
// biome-ignore lint/suspicious/noConsole: pages have no other place for warnings.
export const warn = (message: string): void => console.warn(`rearguard: ${message}`);

/** Warns in the console about something that is allowed but rarely intended, once for each code. */
export function warnOnce(code: string, message: () => string): void {
  // biome-ignore lint/suspicious/noConsole: pages have no other place for warnings.
  if (!warned.has(code)) console.warn(`${code}: ${message()}`);
  warned.add(code);
}
