const MAX_LENGTH = 200;

const truncate = (text: string): string => (text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text);

/** Describes what was thrown in one line. Anything can be thrown, so some values have no text. */
export function describeThrown(thrown: unknown): string {
  try {
    if (thrown instanceof Error) return `${thrown.name}: ${thrown.message}`;
    const text = String(thrown);
    return text === '[object Object]' ? truncate(JSON.stringify(thrown)) : text;
  } catch {
    return 'a value that cannot be converted to a string';
  }
}
