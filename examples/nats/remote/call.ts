import { solveWith } from 'rearguard';
import { remote } from 'rearguard/nats';
import { of } from 'rxjs';

const connection = process.env.NATS_URL ?? 'nats://127.0.0.1:4222';
const counter = remote<typeof import('./count.worker.ts')>({ connection, name: 'words' });

of('one', 'two words', 'now three words')
  .pipe(solveWith(counter, { ordered: true }))
  .subscribe(console.log);
