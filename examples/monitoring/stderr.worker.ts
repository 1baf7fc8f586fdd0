import './console-to-stderr.js';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((text: string) => {
  console.log('counting words');
  return text.split(' ').length;
});
