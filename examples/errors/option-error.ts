import { createPool, OptionError } from 'rearguard';

try {
  createPool(new URL('./words.worker.js', import.meta.url), { concurrencyPerWorker: 0 });
} catch (error) {
  if (error instanceof OptionError) console.log(error.option, error.given, error.message);
}
