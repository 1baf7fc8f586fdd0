import { SOLVERS } from './solvers.mjs';

export const { parseFile, parseFiles, parseLine, parseLines, compress } = SOLVERS;
