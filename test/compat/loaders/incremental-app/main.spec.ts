import { check } from './check.ts';

test('the job follows edits', check, 500_000);
