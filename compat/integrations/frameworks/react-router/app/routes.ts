import { type RouteConfig, route } from '@react-router/dev/routes';

export default [route('primes/:limit', 'routes/primes.ts')] satisfies RouteConfig;
