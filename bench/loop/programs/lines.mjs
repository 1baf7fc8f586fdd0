import { lines, openInput } from '../../../docs/assets/snippets/recipes/chunks.ts';
import { cleanOrder } from '../../../docs/assets/snippets/recipes/clean-orders.ts';
import { inputPath, loopOverLines } from './loops.mjs';

await loopOverLines(lines(await openInput(inputPath)), cleanOrder);
