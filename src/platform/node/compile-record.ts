import type { CompileRecord, MakeRecord } from '../../base/serialization/reader-cache.js';

/** An object literal is made several times as fast as an object whose keys are assigned, and it is smaller. */
export const compileRecord: CompileRecord = (keys) => {
  // Only string literals get into the code. In a literal, `__proto__` would set the prototype.
  if (keys.some((key) => typeof key !== 'string' || key === '__proto__')) return undefined;
  const fields = keys.map((key, at) => `${JSON.stringify(key)}: stack[from + ${at}]`);
  try {
    return new Function('stack', 'from', `return { ${fields} };`) as MakeRecord;
  } catch {
    // The process may not generate code.
    return undefined;
  }
};
