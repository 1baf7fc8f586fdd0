import { exposeSolver, RetryAfterError } from 'rearguard/worker';

export default exposeSolver(async (url: string, { signal, attempt }) => {
  function pauseJob(cause: unknown): never {
    // This holds back the whole job, and uses up no retry. Without the limit on attempts, a task
    // that always causes a 503 would delay the job for ever.
    throw attempt < 600 ? new RetryAfterError(1_000, { cause }) : cause;
  }

  const response = await fetch(new URL(url), { signal }).catch(pauseJob);
  const body = await response.text().catch(pauseJob);
  if (response.ok) return body;
  const error = new Error(`answered with ${response.status}`);
  if ([502, 503, 504].includes(response.status)) pauseJob(error);
  throw error;
});
