webpack
