const { createPool, spreadArgs } = require('rearguard');

const worker = spreadArgs(require.resolve('../hash.worker.cjs'));
const pool = createPool(worker, { isolation: 'process', size: 2, workerData: ['sha256'] });
const unwrap = (error) => Promise.reject(error.name === 'TaskError' ? error.cause : error);
const hash = (...args) => pool.solver('hash').run(args).catch(unwrap);

async function main() {
  console.log(await hash('LICENSE', 'hex'));
  await hash('missing.txt', 'hex').catch((error) => console.log(error.code));
}

main().finally(() => pool.close());
