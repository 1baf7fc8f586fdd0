import { wrap } from 'comlink';

const worker = new Worker(new URL('./fibonacci.worker.js', import.meta.url), { type: 'module' });
const fibonacci = wrap(worker);

console.log(await fibonacci(30));
