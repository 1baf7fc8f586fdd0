import { exposeSolver } from 'rearguard/worker';

// Like a parser's state, this is reset only when a task runs to its end.
const words: string[] = [];

export default exposeSolver((text: string, context) => {
  for (const word of text.split(' ')) {
    if (context.aborted) return context.recycleWorker();
    words.push(word);
    context.reportProgress(words.length);
  }
  return words.splice(0).length;
});
