/** Cloning a task and storing it in a journal are recursive, and fail at a few thousand levels. */
const MAX_DEPTH = 1_000;

/**
 * A double preserves all numbers with up to 15 digits and an exponent of up to two. This matches all other numbers,
 * with some false positives inside strings.
 */
const LONG_NUMBER = /(?:^|[:,[])\s*(-?(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})[\d.eE+-]*)/g;
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g;

/**
 * Like `JSON.parse`, but without loss of numeric precision. An integer beyond `Number.MAX_SAFE_INTEGER` becomes a
 * bigint.
 *
 * @throws SyntaxError: the text is not valid JSON.
 * @throws RangeError: it is nested too deeply, or has another number that a double cannot represent.
 */
export function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (text.length > 2 * MAX_DEPTH && isDeeper(value, MAX_DEPTH)) {
    throw new RangeError(`the task is nested more than ${MAX_DEPTH} levels deep`);
  }
  if (!mayChange(text)) return value;
  // In Node 20, a reviver does not get the source text, so large integers are passed to it as strings with a unique
  // marker.
  let mark: string | undefined;
  let isInString = false;
  const marked = text.replace(TOKEN, (token) => {
    if (token === '"') isInString = !isInString;
    if (isInString || token === '"') return token;
    if (/[.eE]/.test(token)) {
      if (isKept(token)) return token;
      throw new RangeError(
        `the number ${token.slice(0, 50)} would become ${Number(token)}: round it, or put it in quotes`,
      );
    }
    if (Number.isSafeInteger(Number(token))) return token;
    mark ??= `bigint ${Math.random()} `;
    return `"${mark}${token}"`;
  });
  const prefix = mark;
  if (prefix === undefined) return value;
  return JSON.parse(marked, (_, each: unknown) =>
    typeof each === 'string' && each.startsWith(prefix) ? BigInt(each.slice(prefix.length)) : each,
  );
}

/** A fast check for numbers that may lose precision. Most long numbers were printed from a double, and are safe. */
function mayChange(text: string): boolean {
  LONG_NUMBER.lastIndex = 0;
  for (let found = LONG_NUMBER.exec(text); found; found = LONG_NUMBER.exec(text)) {
    const token = found[1] as string;
    if (!token.includes('.') || String(Number(token)) !== token) return true;
  }
  return false;
}

function isDeeper(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (depth === 0) return true;
  for (const each of Array.isArray(value) ? value : Object.values(value)) if (isDeeper(each, depth - 1)) return true;
  return false;
}

/** Whether the nearest double can be printed with these digits: as short as possible, or as by `printf("%.17g")`. */
function isKept(token: string): boolean {
  const number = Number(token);
  if (!Number.isFinite(number)) return false;
  const digits = digitsOf(token);
  if (digits === digitsOf(String(number))) return true;
  if (digits.length > 100) return false;
  // Exactly halfway, C rounds to even and JavaScript up.
  return (
    digits === digitsOf(number.toExponential(digits.length - 1)) || `${digits}5` === digitsOf(number.toExponential(100))
  );
}

/** The significant digits of a number. */
const digitsOf = (text: string): string => /[1-9](?:\d*[1-9])?/.exec(text.replace(/[eE].*|\./g, ''))?.[0] ?? '';
