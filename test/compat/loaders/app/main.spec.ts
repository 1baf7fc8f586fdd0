import { check } from './check.ts';

test('the workers load', check, 500_000);
