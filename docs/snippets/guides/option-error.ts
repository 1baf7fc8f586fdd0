import { OptionError, openPool } from 'rearguard';

try {
  openPool(new URL('./words.worker.js', import.meta.url), { concurrency: 0 });
} catch (error) {
  if (error instanceof OptionError) console.log(error.option, error.given, error.message);
}
