export default {
  ssr: { noExternal: true },
  build: {
    ssr: true,
    rolldownOptions: {
      input: ['node/main.js', 'node/square.worker.js'],
      output: [
        { dir: 'dist/module', entryFileNames: '[name].js' },
        { dir: 'dist/commonjs', entryFileNames: '[name].js', format: 'cjs' },
      ],
    },
  },
};
