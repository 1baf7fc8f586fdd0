import { exposeSolver } from 'rearguard/worker';

/** Calls an API. An error carries the HTTP status and the time to wait that the API asks for. */
export default exposeSolver(async (url: string, { signal }): Promise<{ name: string }> => {
  const response = await fetch(url, { signal });
  if (response.ok) return (await response.json()) as { name: string };
  await response.body?.cancel();
  throw Object.assign(new Error(`answered with ${response.status}`), {
    status: response.status,
    retryAfterMs: 1_000 * Number(response.headers.get('retry-after') ?? 0),
  });
});
