const MAX_LENGTH = 60;

const truncate = (text: string): string => (text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text);

/** The name of an object's class; undefined for a plain object, also one of another realm. */
export function classNameOf(value: object): string | undefined {
  const name: string | undefined = Object.getPrototypeOf(value)?.constructor?.name;
  return name && name !== 'Object' ? name : undefined;
}

function describe(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(truncate(value));
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object' || value === null) return String(value);
  if (depth === 0) return '…';
  // Read enough members to fill the description, without traversing a huge collection.
  if (Array.isArray(value))
    return `[${value
      .slice(0, MAX_LENGTH)
      .map((each) => describe(each, depth - 1))
      .join(', ')}]`;
  const className = classNameOf(value);
  if (className) return `an instance of ${className}`;
  const members = Object.keys(value)
    .slice(0, MAX_LENGTH)
    .map((name) => `${name}: ${describe(Reflect.get(value, name), depth - 1)}`);
  return members[0] ? `{ ${members.join(', ')} }` : '{}';
}

/**
 * Describes a value for an error message: short and on one line. It never throws, whatever the value does when it is
 * read.
 */
export function describeValue(value: unknown): string {
  try {
    return truncate(describe(value, 2));
  } catch {
    return 'a value that cannot be read';
  }
}
