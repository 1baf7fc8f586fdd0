// Each task leaves something running when it returns.
import { appendFile } from 'node:fs/promises';
import { exposeSolver } from 'rearguard/worker';

let isClosed = false;
let atTeardown;

const actions = {
  async log({ path, lines }) {
    for (let line = 0; line < lines; line++) await appendFile(path, `${line}\n`);
  },
  logAfterTeardown(task) {
    atTeardown = () => actions.log(task);
  },
  beat() {
    setInterval(() => {
      if (isClosed) throw new Error('the client is closed');
    }, 100);
  },
};

exposeSolver((task) => void actions[task.do](task), {
  teardown() {
    isClosed = true;
    void atTeardown?.();
  },
});
