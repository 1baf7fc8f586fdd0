// Runs code in the right zone of zone.js, which Angular uses.
//
// Angular runs change detection whenever code leaves its zone, and is not stable while that zone has a timer. So user
// code is called in the zone that it came from, and timers and listeners of the library belong to the root zone.

interface Zone {
  run<R>(work: () => R): R;
  get(key: string): unknown;
}

/** It is looked up for each use, because zone.js may be loaded after this module. */
const zoneJs = () => (globalThis as { Zone?: { readonly current?: Zone; readonly root?: Zone } }).Zone;

/** Returns a function that runs callbacks in the current zone, or undefined without zone.js. */
export function captureZone(): (<R>(work: () => R) => R) | undefined {
  const zone = zoneJs()?.current;
  if (!zone?.run) return undefined;
  return (work) => {
    if (zoneJs()?.current === zone) return work();
    return zone.run(() => {
      // Angular waits for the microtasks of its zone, so consecutive callbacks share one change detection.
      void Promise.resolve().then();
      return work();
    });
  };
}

/** Runs `work` in the root zone, to which the timers and listeners that it adds then belong. */
export function outsideZone<R>(work: () => R): R {
  const root = zoneJs()?.root;
  return root?.run ? root.run(work) : work();
}

/** Whether the caller is inside `fakeAsync`, whose virtual time applies only to the timers of its own zone. */
export const isInFakeAsync = (): boolean => Boolean(zoneJs()?.current?.get?.('FakeAsyncTestZoneSpec'));
