import { resolve } from 'node:path';
import HtmlPlugin from 'html-webpack-plugin';
import { bundleWorkers } from 'rearguard/plugin';

export default {
  mode: 'production',
  entry: './page/main.jsx',
  output: { path: resolve('dist/page'), assetModuleFilename: '[name][ext]' },
  optimization: { minimize: false },
  module: {
    rules: [
      { test: /\.jsx$/, loader: resolve('page/jsx-loader.cjs') },
      { test: /\.jpg$/, type: 'asset/resource' },
    ],
  },
  plugins: [new HtmlPlugin({ template: './page/template.html' }), bundleWorkers.webpack()],
};
