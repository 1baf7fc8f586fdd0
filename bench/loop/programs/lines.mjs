import { lines, openInput } from '../../../examples/recipes/chunks.ts';
import { cleanOrder } from '../../../examples/recipes/clean-orders.ts';
import { inputPath, loopOverLines } from './loops.mjs';

await loopOverLines(lines(await openInput(inputPath)), cleanOrder);
