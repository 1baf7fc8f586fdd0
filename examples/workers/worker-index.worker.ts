import { exposeSolver } from 'rearguard/worker';

let device = '';

export default exposeSolver((image: string) => `${image} on ${device}`, {
  setup(devices: string[], { workerIndex }) {
    device = devices[workerIndex % devices.length] ?? 'cpu';
  },
});
