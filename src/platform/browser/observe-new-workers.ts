import type { NewWorkerObserver } from '../platform-types.js';

type Listen = (this: Listening, ...args: unknown[]) => void;
interface Listening {
  addEventListener: Listen;
}
declare const Worker: { readonly prototype: Listening } | undefined;

/**
 * Reports the workers that a function creates and listens to, before their first event. Browsers have no hook for that,
 * so `addEventListener` of workers is replaced until the function returns. Workers created after an `await` are missed.
 */
export function observeNewWorkers(onWorker: (worker: object) => void): NewWorkerObserver {
  return {
    during(work) {
      if (typeof Worker === 'undefined') return work();
      const { prototype } = Worker;
      const own = Object.getOwnPropertyDescriptor(prototype, 'addEventListener');
      const listen = prototype.addEventListener;
      const seen = new WeakSet();
      prototype.addEventListener = function (...args) {
        if (seen.has(this)) return listen.apply(this, args);
        seen.add(this);
        onWorker(this);
        this.addEventListener(...args);
      };
      try {
        return work();
      } finally {
        if (own) Object.defineProperty(prototype, 'addEventListener', own);
        else Reflect.deleteProperty(prototype, 'addEventListener');
      }
    },
    stop: () => undefined,
  };
}
