import { cleanChunk } from '../../../examples/recipes/clean-orders.ts';
import { pieces, readPiece } from '../../../examples/recipes/pieces.ts';
import { inputPath, loopOverChunks } from './loops.mjs';

await loopOverChunks(pieces(inputPath, 1024 * 1024), async (piece) => cleanChunk(await readPiece(piece)));
