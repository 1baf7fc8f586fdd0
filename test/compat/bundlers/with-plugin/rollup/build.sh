rollup --config
