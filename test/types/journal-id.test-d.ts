import { solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { of } from 'rxjs';

type Page = { path: string };
const page: Page = { path: 'a' };
const worker = inlineWorker(({ path }: Page) => path.length);

of(page).pipe(solveWith(worker, { journal: fileJournal('job', { id: ({ path }) => path }) }));
workerPool({ scheduler: [page], worker, journal: fileJournal('job', { id: ({ path }: Page) => path }) });
// @ts-expect-error: the journal is for another type of task
workerPool({ scheduler: [page], worker, journal: fileJournal('job', { id: (task: string) => task }) });
// @ts-expect-error: an id is a string
fileJournal('job', { id: ({ path }: Page) => path.length });
