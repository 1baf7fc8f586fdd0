import { index, type RouteConfig, route } from '@react-router/dev/routes';

export default [
  index('routes/home.tsx'),
  route('count', 'routes/count.tsx'),
  route('primes/:limit', 'routes/primes.ts'),
] satisfies RouteConfig;
