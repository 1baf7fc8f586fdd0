import { exposeSolver } from 'rearguard/worker';

export const lengths = exposeSolver((text: string) => {
  console.log(`reading ${text}`);
  if (text === 'b') process.exit(7);
  return text.length;
});
