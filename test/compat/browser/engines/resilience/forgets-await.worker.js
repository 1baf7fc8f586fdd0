import { exposeSolver } from 'rearguard/worker';

/** Like `fetch`, it rejects with the reason of its signal. */
const request = (signal) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

exposeSolver((kind, { signal, reportProgress }) => {
  if (kind === 'cancelled') {
    void request(signal);
    reportProgress('requested');
    return request(signal);
  }
  void Promise.reject(kind === 'string' ? 'not saved' : new Error('not saved'));
});
