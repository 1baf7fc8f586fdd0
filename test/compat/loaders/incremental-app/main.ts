import { check } from './check.ts';

void check();
