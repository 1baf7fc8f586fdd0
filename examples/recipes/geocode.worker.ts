import { exposeSolver } from 'rearguard/worker';

export interface Customer {
  id: string;
  address: string;
}

const service = process.env.GEOCODER_URL;
if (!service) throw new Error('set GEOCODER_URL to the address of your geocoder');

/** Asks a service where a customer lives. */
export default exposeSolver(async ({ id, address }: Customer) => {
  const url = `${service}?${new URLSearchParams({ address })}`;
  // Without a limit, a silent service would keep the job from ending.
  const response = await fetch(url, { signal: AbortSignal.timeout(30_000) });
  if (!response.ok) throw new Error(`the geocoder answered ${response.status} for customer ${id}`);
  const { latitude, longitude } = (await response.json()) as {
    latitude: number;
    longitude: number;
  };
  return { id, latitude, longitude };
});
