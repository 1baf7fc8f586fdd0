import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { exposeSolver } from 'rearguard/worker';

/** Returns the path of a Markdown file, and adds a child task for each local Markdown file that it links to. */
export default exposeSolver((path: string, context) => {
  for (const [link] of readFileSync(path, 'utf8').matchAll(/(?<=\]\()[^:)#]+\.md/g)) {
    context.enqueue(resolve(dirname(path), link));
  }
  return path;
});
