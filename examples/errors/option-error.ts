import { createPool, OptionError } from 'rearguard';

try {
  createPool(new URL('./words.worker.ts', import.meta.url), { concurrencyPerWorker: 0 });
} catch (error) {
  if (error instanceof OptionError) console.log(error.option, error.given, error.message);
}
