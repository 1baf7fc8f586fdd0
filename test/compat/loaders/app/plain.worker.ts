import { multiply } from './multiply.ts';

export default (value: number) => multiply(value);
