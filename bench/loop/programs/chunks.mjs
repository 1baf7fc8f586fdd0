import { chunks, openInput } from '../../../docs/assets/snippets/recipes/chunks.ts';
import { cleanChunk } from '../../../docs/assets/snippets/recipes/clean-orders.ts';
import { inputPath, loopOverChunks } from './loops.mjs';

await loopOverChunks(chunks(await openInput(inputPath)), cleanChunk);
