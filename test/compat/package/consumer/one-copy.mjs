// Prints whether `import`, `require`, another entry point and RxJS have the same classes.
import { createRequire } from 'node:module';
import { RearguardError, workerPool } from 'rearguard';
import { JournalError } from 'rearguard/journal';
import { Observable } from 'rxjs';

const required = createRequire(import.meta.url)('rearguard');
const pool$ = workerPool({ scheduler: [], worker: new URL('./solve.worker.mjs', import.meta.url) });
console.log(
  required.RearguardError === RearguardError,
  JournalError.prototype instanceof RearguardError,
  pool$ instanceof Observable,
);
