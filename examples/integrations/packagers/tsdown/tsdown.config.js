import { bundleWorkers } from 'rearguard/plugin';

export default {
  entry: ['node/main.js'],
  plugins: [bundleWorkers.rolldown()],
};
