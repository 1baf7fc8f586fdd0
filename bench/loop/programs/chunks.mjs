import { chunks, openInput } from '../../../examples/recipes/chunks.ts';
import { cleanChunk } from '../../../examples/recipes/clean-orders.ts';
import { inputPath, loopOverChunks } from './loops.mjs';

await loopOverChunks(chunks(await openInput(inputPath)), cleanChunk);
