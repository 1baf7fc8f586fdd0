import { exposeSolver } from 'rearguard/worker';

let words = new Set<string>();

export default exposeSolver((word: string) => words.has(word), {
  setup(data: string[]) {
    words = new Set(data);
  },
  teardown() {
    words.clear();
  },
});
