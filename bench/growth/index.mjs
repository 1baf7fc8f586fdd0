// Whether an item costs more when many others are open or waiting beside it.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const growth = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args, { peer: 'before' });
