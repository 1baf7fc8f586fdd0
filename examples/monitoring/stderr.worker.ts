import './console-to-stderr.ts';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((text: string) => {
  console.log('counting words');
  return text.split(' ').length;
});
