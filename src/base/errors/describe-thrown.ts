const MAX_LENGTH = 200;

const truncate = (text: string): string => (text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text);

/** Describes a thrown value in one line, even if it cannot be converted to a string. */
export function describeThrown(thrown: unknown): string {
  try {
    if (thrown instanceof Error) return `${thrown.name}: ${thrown.message}`;
    const text = String(thrown);
    return text === '[object Object]' ? truncate(JSON.stringify(thrown)) : text;
  } catch {
    return 'a value that cannot be converted to a string';
  }
}
