// Added work is a fixed number of steps. Waiting for a clock would count time without a core as work, and favour a pool.

const CALIBRATION_STEPS = 200_000;
const CALIBRATION_RUNS = 200;

/** Mixes the bits of an integer `steps` times. */
export function work(seed, steps) {
  let state = seed | 0;
  for (let step = 0; step < steps; step++) state = Math.imul(state ^ (state >>> 15), 1_664_525) ^ step;
  return state;
}

/** Measures how many steps take a microsecond. The fastest run is the one that was disturbed least. */
export function measureStepsPerUs() {
  let state = 1;
  const times = Array.from({ length: CALIBRATION_RUNS }, () => {
    const start = performance.now();
    state = work(state, CALIBRATION_STEPS);
    return performance.now() - start;
  });
  return CALIBRATION_STEPS / (Math.min(...times) * 1000);
}
