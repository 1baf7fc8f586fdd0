// Whether an item costs more when many others are open or waiting beside it.
// `--scale` multiplies only the number of the many. To compare only the ordinary case with another build, use
// `--rounds 5 --scale 0.01`, and read "beside few". The loads of guards.mjs are not published.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const growth = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args, { peer: 'before' });
