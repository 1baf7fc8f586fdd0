module.exports = (options) => ({
  ...options,
  entry: { main: options.entry, 'primes.worker': './src/primes.worker.ts' },
  output: { ...options.output, filename: '[name].js' },
});
