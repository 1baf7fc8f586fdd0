import { createHash } from 'node:crypto';
import { exposeSolvers } from 'rearguard/worker';

export default exposeSolvers({
  hash: (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 8),
  count: ({ text, word }: { text: string; word: string }) => text.split(word).length - 1,
});
