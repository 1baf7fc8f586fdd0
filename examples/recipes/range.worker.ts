import { exposeSolver } from 'rearguard/worker';
import { cleanChunk } from './clean-orders.js';
import { type Piece, readPiece } from './pieces.js';

export default exposeSolver(async (piece: Piece) => cleanChunk(await readPiece(piece)));
