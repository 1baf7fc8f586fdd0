import { expose } from 'threads/worker';
import { multiply } from './multiply.ts';

expose((value: number) => multiply(value));
