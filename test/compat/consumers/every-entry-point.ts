import { createPool, type Pool, pullFrom, solveWith } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { createNatsQueue } from 'rearguard/nats';
import { instrument } from 'rearguard/otel';
import { bundleWorkers } from 'rearguard/plugin';
import { report } from 'rearguard/report';
import { showProgress } from 'rearguard/terminal';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolver } from 'rearguard/worker';

const square = exposeSolver((task: number) => task * task);
const pool: Pool<number, number> = createPool(inlineWorker(square.solve), { size: 1 });
instrument(pool);
pullFrom((from) => [from]).pipe(solveWith(pool, { journal: fileJournal('squares.journal', { replay: 'none' }) }));
showProgress(pool);
report(pool, 'run.html');
createNatsQueue({ connection: 'nats://127.0.0.1:4222', name: 'squares' });
bundleWorkers.esbuild({ inline: true });
