bun build --compile node/main.js node/square.worker.js --outfile dist/app
