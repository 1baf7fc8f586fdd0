import { SOLVERS } from './solvers.mjs';

export const { parseFile, parseLine, compress } = SOLVERS;
