import { Tinypool } from 'tinypool';
import { piscinaLike } from './piscina-like.mjs';

export const run = piscinaLike(Tinypool);
