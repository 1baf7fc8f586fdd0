import { join } from 'node:path';
import { readJournal } from 'rearguard/journal';

const [output = 'output'] = process.argv.slice(2);

for await (const { status, id, history } of readJournal(join(output, 'job.journal'))) {
  if (status === 'failed') console.log(`${id}: ${history.at(-1)?.error.message}`);
}
