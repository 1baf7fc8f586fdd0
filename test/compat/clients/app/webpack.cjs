const TerserPlugin = require('terser-webpack-plugin');
const webpack = require('webpack');

// A worker calls it for each comment.
const comments = (_node, { value }) => {
  globalThis.killOnce?.();
  return value.startsWith('!');
};

const minimizer = { implementation: TerserPlugin.terserMinimize, options: { format: { comments } } };

webpack(
  {
    mode: 'production',
    devtool: 'source-map',
    entry: { sum: './scripts/sum.js', greet: './scripts/greet.js' },
    output: { path: `${__dirname}/out` },
    optimization: { minimizer: [new TerserPlugin({ parallel: 2, minimizer })] },
  },
  (error, stats) => console.log(error ?? stats.toString({ all: false, assets: true, errors: true, warnings: true })),
);
