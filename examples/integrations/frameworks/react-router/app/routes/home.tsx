import { describePrimes } from '../describe-primes';
import type { Route } from './+types/home';

export function loader({ request }: Route.LoaderArgs) {
  return describePrimes(Number(new URL(request.url).searchParams.get('limit') ?? 100));
}

export default function Home({ loaderData }: Route.ComponentProps) {
  return <p>{loaderData}</p>;
}
