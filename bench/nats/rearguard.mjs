// Runs a build of rearguard with the default settings: one server, file storage.
import { EventEmitter, once } from 'node:events';
import { PassThrough } from 'node:stream';
import { importBuilt } from './build.mjs';
import { openSite } from './site.mjs';

export const rearguard = (build, delayMs) => ({
  /** One thread a host: the two hosts, the controller and the server share this machine's cores. */
  tinySlots: 1,
  async open({ hosts, slots, ackWaitMs, ledger }) {
    const { natsPool, openNatsPool } = await importBuilt(build, 'nats');
    const site = await openSite(delayMs);
    const events = new EventEmitter();
    const running = await Promise.all(
      Array.from({ length: hosts }, (_, host) =>
        site.start('rearguard-host.mjs', { build, slots, host, ledger }, () => events.emit('free')),
      ),
    );
    const options = { connection: site.url, name: 'bench', ackWait: ackWaitMs };
    const solve = (scheduler, onResult) =>
      natsPool({ ...options, scheduler: (_from) => scheduler() }).forEach(onResult);
    let finish;
    return {
      solve,
      killHost: (host) => running[host].kill(),
      hostFreed: () => once(events, 'free'),
      request() {
        const pool = openNatsPool(options);
        finish = () => pool.close();
        return (task) => pool.run(task);
      },
      controllers(count, shared) {
        const pools = Array.from({ length: count }, () => openNatsPool({ ...options, shared }));
        finish = () => Promise.all(pools.map((pool) => pool.close()));
        return pools;
      },
      stored() {
        const tasks = new PassThrough({ objectMode: true });
        const done = solve(
          () => tasks,
          () => events.emit('result'),
        );
        finish = () => tasks.end() && done;
        return (task) => {
          tasks.write(task);
          return once(events, 'result');
        };
      },
      async startController(run, onResult) {
        const completed = once(events, 'completed');
        const hear = (message) => (message === 'completed' ? events.emit(message) : onResult(message));
        return { ...(await site.start('rearguard-controller.mjs', { build, ...run }, hear)), completed };
      },
      async close() {
        await finish?.();
        await site.close();
      },
    };
  },
});
