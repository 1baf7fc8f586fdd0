import { exposeSolver } from 'rearguard/worker';
import { cleanChunk } from './clean-orders.ts';
import { type Piece, readPiece } from './pieces.ts';

export default exposeSolver(async (piece: Piece) => cleanChunk(await readPiece(piece)));
