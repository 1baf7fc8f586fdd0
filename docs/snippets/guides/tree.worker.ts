import { exposeSolver } from 'rearguard/worker';

/** Visits one node of a tree. The children that it finds become new tasks. */
export default exposeSolver((depth: number, { enqueue }) => {
  if (depth < 3) {
    enqueue(depth + 1);
    enqueue(depth + 1);
  }
  return `a node at depth ${depth}`;
});
