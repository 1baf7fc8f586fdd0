export default {
  // Turbopack cannot bundle tiny-worker, an optional dependency of threads.js.
  serverExternalPackages: ['threads'],
};
