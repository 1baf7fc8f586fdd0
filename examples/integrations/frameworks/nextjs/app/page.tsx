import { describePrimes } from './primes/describe-primes';

export default async function Page({ searchParams }: PageProps<'/'>) {
  const { limit = 100 } = await searchParams;
  return <p>{await describePrimes(Number(limit))}</p>;
}
