import { createHash } from 'node:crypto';
import { exposeSolver } from 'rearguard/worker';

/** Parses and validates one order, and replaces its email address with a hash. */
export default exposeSolver((line: string) => {
  const { id, email, cents } = JSON.parse(line);
  if (!Number.isInteger(cents)) throw new TypeError('cents must be an integer');
  const customer = createHash('sha256').update(email).digest('hex').slice(0, 16);
  return { id: Number(id), customer, total: cents / 100 };
});
