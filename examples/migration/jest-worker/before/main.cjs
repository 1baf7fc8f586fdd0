const { Worker } = require('jest-worker');

const worker = new Worker(require.resolve('../hash.worker.cjs'), { numWorkers: 2, setupArgs: ['sha256'] });
const { hash } = worker;

async function main() {
  console.log(await hash('LICENSE', 'hex'));
  await hash('missing.txt', 'hex').catch((error) => console.log(error.code));
}

main().finally(() => worker.end());
