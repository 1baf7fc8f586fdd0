// Solvers that use real libraries in the usual way. Each returns a view of memory that the next task overwrites.
import loadKissFft from '@echogarden/kissfft-wasm';
import kissFftJs from 'kissfft-js';
import { exposeSolvers } from '../../../dist/node/worker.js';

const SAMPLES = 16;
const FLOAT = Float32Array.BYTES_PER_ELEMENT;

const fft = new kissFftJs.FFTR(SAMPLES);

const wasm = await loadKissFft();
const plan = wasm._kiss_fftr_alloc(SAMPLES, 0, 0, 0);
const input = wasm._malloc(SAMPLES * FLOAT);
const output = wasm._malloc((SAMPLES + 2) * FLOAT);

exposeSolvers({
  webAssembly(samples) {
    wasm.HEAPF32.set(samples, input / FLOAT);
    wasm._kiss_fftr(plan, input, output);
    return new Float32Array(wasm.HEAPF32.buffer, output, SAMPLES + 2);
  },
  asmJs: (samples) => fft.forward(samples),
});
