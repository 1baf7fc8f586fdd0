// A scheduler of 200 tasks, which may kill its process halfway.
import { exposeScheduler } from 'rearguard/worker';

exposeScheduler(function* ({ fault }) {
  for (let n = 0; n < 200; n++) {
    if (n === 100 && fault === 'kill') process.kill(process.pid, 'SIGKILL');
    yield { n };
  }
});
