import { exposeSolver } from 'rearguard/worker';

export interface Customer {
  id: string;
  address: string;
}

let service: string;

/** The address comes as `workerData`, because a journal cannot see an environment variable. */
function setup(workerData: string) {
  if (!workerData) throw new Error('pass the address of your geocoder as workerData');
  service = workerData;
}

/** Asks a service where a customer lives. */
async function geocode({ id, address }: Customer) {
  const url = `${service}?${new URLSearchParams({ address })}`;
  // Without a limit, a silent service would keep the job from ending.
  const response = await fetch(url, { signal: AbortSignal.timeout(30_000) });
  if (!response.ok) throw new Error(`the geocoder answered ${response.status} for customer ${id}`);
  const { latitude, longitude } = (await response.json()) as Record<string, unknown>;
  // The journal would keep an empty answer as a result, and never ask again.
  if (typeof latitude !== 'number' || typeof longitude !== 'number') {
    throw new Error(`the geocoder has no place for customer ${id}`);
  }
  return { id, latitude, longitude };
}

export default exposeSolver(geocode, { setup });
