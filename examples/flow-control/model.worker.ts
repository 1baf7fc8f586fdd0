import { exposeSolver } from 'rearguard/worker';

let loadedModel: string | undefined;

export default exposeSolver(({ model, text }: { model: string; text: string }) => {
  const wasCached = loadedModel === model;
  loadedModel = model;
  return `${model} ${text}: ${wasCached ? 'cached' : 'loaded'}`;
});
