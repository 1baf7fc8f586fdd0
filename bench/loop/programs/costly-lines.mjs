import { lines, openInput } from '../../../examples/recipes/chunks.ts';
import { cleanCostlyOrder } from './costly-solver.mjs';
import { inputPath, loopOverLines } from './loops.mjs';

await loopOverLines(lines(await openInput(inputPath)), cleanCostlyOrder);
