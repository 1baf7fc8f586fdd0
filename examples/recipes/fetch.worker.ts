import { exposeSolver, RetryAfterError } from 'rearguard/worker';

/** Calls an API and honours Retry-After until the fifth attempt. Other errors carry the HTTP status. */
export default exposeSolver(async (url: string, { signal, attempt }): Promise<{ name: string }> => {
  const response = await fetch(url, { signal });
  if (response.ok) return (await response.json()) as { name: string };
  await response.body?.cancel();
  const { status, headers } = response;
  const seconds = Number(headers.get('retry-after')) || 1;
  if (status === 429 && attempt < 5) throw new RetryAfterError(1_000 * seconds);
  throw Object.assign(new Error(`answered with ${status}`), { status });
});
