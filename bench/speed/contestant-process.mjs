import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { note } from './progress.mjs';

const CHILD = fileURLToPath(new URL('./child.mjs', import.meta.url));
const LOADS = new URL('./loads/index.mjs', import.meta.url).href;

/** Starts the process of a contestant for a load. It can measure any number of times. `from` is the module that lists the load. */
export async function openProcess(load, contestant, { patienceMs = 30_000, from = LOADS } = {}) {
  const child = fork(CHILD, [load.name, contestant.sameAs ?? contestant.name, from], {
    env: { ...process.env, BENCH_SOLVER: load.solver, BENCH_BUILD: contestant.build },
    execArgv: [...process.execArgv, ...(load.flags ?? [])],
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  let complaint = '';
  child.stderr.on('data', (some) => {
    complaint = `${complaint}${some}`.slice(-2000);
  });
  const answer = () =>
    new Promise((resolve) => {
      const settle = (message) => {
        if (message.progress) {
          note(message.progress);
          patience.refresh();
          return;
        }
        clearTimeout(patience);
        child.off('message', settle).off('exit', ended).off('error', failed);
        resolve(message);
      };
      const ended = (code) => settle({ error: `ended with code ${code}: ${complaint}` });
      const failed = (error) => settle({ error: error.message });
      const patience = setTimeout(() => settle({ error: `no answer within ${patienceMs / 1000} s` }), patienceMs);
      child.on('message', settle).on('exit', ended).on('error', failed);
    });
  const opened = await answer();
  return {
    error: opened.error,
    measure(asked) {
      child.send(asked);
      return answer();
    },
    close() {
      child.kill('SIGKILL');
    },
  };
}
