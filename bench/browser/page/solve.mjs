import { answeringRollCall } from '../../support/roll-call.mjs';

/** Increments a number, or converts an ImageData to shades of grey. `transfer` is the pool's way to transfer a result. */
export const solve = answeringRollCall((task, transfer) => {
  if (typeof task === 'number') return task + 1;
  const { data } = task;
  for (let i = 0; i < data.length; i += 4) {
    const brightness = 0.299 * data[i] + 0.587 * data[i + 1] + 0.114 * data[i + 2];
    data[i] = data[i + 1] = data[i + 2] = brightness;
  }
  return transfer(task, [data.buffer]);
});
