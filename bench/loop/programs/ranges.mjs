import { cleanChunk } from '../../../docs/assets/snippets/recipes/clean-orders.ts';
import { pieces, readPiece } from '../../../docs/assets/snippets/recipes/pieces.ts';
import { inputPath, loopOverChunks } from './loops.mjs';

await loopOverChunks(pieces(inputPath, 1024 * 1024), async (piece) => cleanChunk(await readPiece(piece)));
