import { JournalError, readJournal } from 'rearguard/journal';

try {
  await readJournal('package.json').summary();
} catch (error) {
  if (error instanceof JournalError) console.log('that is no journal');
}
