import { answeringRollCall } from '../support/roll-call.mjs';
import { SOLVERS } from './solvers.mjs';

export const { parseFile, parseLine, compress } = SOLVERS;
export const parseFiles = answeringRollCall((paths) => paths.map(parseFile));
export const parseLines = answeringRollCall((lines) => lines.map(parseLine));
