import { exposeScheduler, exposeSolver } from 'rearguard/worker';

const kind = self.name;

/** Resolves after threads.js has reported the error, for which it sets a timer of 250 ms before this one. */
const reported = new Promise((resolve) => {
  const listener = (event) => {
    if (kind !== 'onerror' && kind !== 'unhandled') event.preventDefault();
    setTimeout(resolve, 250);
  };
  self.addEventListener('error', listener);
  self.addEventListener('unhandledrejection', listener);
});
if (kind === 'onerror') self.onerror = () => true;

function fail() {
  throw new Error(kind);
}

function survive(value) {
  if (kind === 'rejection') void Promise.resolve().then(fail);
  else setTimeout(fail);
  return reported.then(() => value);
}

if (kind === 'loading') void Promise.resolve().then(fail);

exposeSolver(() => survive('survived'));
exposeScheduler(async function* () {
  yield await survive(21);
});
