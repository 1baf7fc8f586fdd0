import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (file: File, context) => {
  const lines = (await file.text()).split('\n');
  let words = 0;
  for (let at = 0; at < lines.length && !context.aborted; at++) {
    if (at % 1_000 === 0) context.reportProgress(at / lines.length);
    words += lines[at].match(/\S+/g)?.length ?? 0;
  }
  return words;
});
