import { createHash } from 'node:crypto';
import { type Line, splitLines } from './chunks.ts';

/** A number with more digits may have been rounded by `JSON.parse`, or be rounded in a division. */
function checkInteger(name: string, value: number): void {
  if (!Number.isInteger(value) || Math.abs(value) >= 1e15) {
    throw new TypeError(`${name} must be an integer of at most 15 digits`);
  }
}

/** Validates one order, and replaces its email address with a hash. A blank line has no order. */
export function cleanOrder(line: Line) {
  // UTF-16 can pass for UTF-8, but it has zero bytes.
  if (typeof line !== 'string' || line.includes('\0')) {
    throw new TypeError('the line is not UTF-8 text');
  }
  if (line.trim() === '') return undefined;
  const { id, email, cents } = JSON.parse(line);
  checkInteger('id', id);
  checkInteger('cents', cents);
  if (typeof email !== 'string') throw new TypeError('email must be a string');
  const customer = createHash('sha256').update(email).digest('hex').slice(0, 16);
  return { id, customer, total: cents / 100 };
}

/** Returns the bytes to write, and the index of each invalid line within the chunk. */
export function cleanChunk(chunk: Buffer) {
  const lines = splitLines(chunk);
  const invalid: { index: number; reason: string }[] = [];
  let output = '';
  let orderCount = 0;
  for (const [index, line] of lines.entries()) {
    try {
      const order = cleanOrder(line);
      if (!order) continue;
      output += `${JSON.stringify(order)}\n`;
      orderCount++;
    } catch (error) {
      invalid.push({ index, reason: String(error) });
    }
  }
  return { bytes: Buffer.from(output), lineCount: lines.length, orderCount, invalid };
}
