import { exposeSolver } from 'rearguard/worker';

let loaded: string | undefined;

export default exposeSolver((model: string) => {
  if (model === loaded) return `${model} is warm`;
  loaded = model; // imagine that this takes a second
  return `${model} is loaded`;
});
