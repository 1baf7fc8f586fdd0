import type { CompileRecord, MakeRecord } from '../../base/serialization/reader-cache.js';

/**
 * Generates a function that builds an object literal, which is several times faster than assigning keys, and uses less
 * memory.
 */
export const compileRecord: CompileRecord = (keys) => {
  // Only string literals get into the code. In a literal, `__proto__` would set the prototype.
  if (keys.some((key) => typeof key !== 'string' || key === '__proto__')) return undefined;
  const fields = keys.map((key, at) => `${JSON.stringify(key)}: stack[from + ${at}]`);
  try {
    return new Function('stack', 'from', `return { ${fields} };`) as MakeRecord;
  } catch {
    // Code generation is disallowed in this process.
    return undefined;
  }
};
