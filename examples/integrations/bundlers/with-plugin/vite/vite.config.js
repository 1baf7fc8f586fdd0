import { bundleWorkers } from 'rearguard/plugin';

export default {
  plugins: [bundleWorkers.vite()],
  // Includes all packages in the build for Node.
  ssr: { noExternal: true },
};
