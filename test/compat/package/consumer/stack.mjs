// Prints the stack of an error that the package throws: `node stack.mjs import|require`.
import { createRequire } from 'node:module';

const { createPool } =
  process.argv[2] === 'require' ? createRequire(import.meta.url)('rearguard') : await import('rearguard');
Error.stackTraceLimit = 50;
try {
  createPool(new URL('./solve.worker.mjs', import.meta.url), { size: -1 });
} catch (error) {
  console.log(error.stack);
}
