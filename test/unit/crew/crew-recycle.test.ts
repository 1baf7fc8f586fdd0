import { describe, expect, it } from 'vitest';
import { recycleRetryDelay, shouldRecycle } from '../../../src/crew/recycle-policy.js';
import { Crewing } from './fake-link.js';

const fresh = { share: 1, answered: 0, inHand: 0, aged: false, memory: undefined };

describe('when a worker has served long enough', () => {
  it('is never, if nothing is said', () => {
    expect(shouldRecycle({}, { ...fresh, answered: 1e9, memory: { heapMb: 1e9 } })).toBe(false);
  });

  it('is after as many answers as afterTasks says', () => {
    expect(shouldRecycle({ afterTasks: 3 }, { ...fresh, answered: 2 })).toBe(false);
    expect(shouldRecycle({ afterTasks: 3 }, { ...fresh, answered: 3 })).toBe(true);
    expect(shouldRecycle({ afterTasks: 3 }, { ...fresh, answered: 1, inHand: 1 })).toBe(false);
    expect(shouldRecycle({ afterTasks: 3 }, { ...fresh, answered: 1, inHand: 2 })).toBe(true);
  });

  it('is above aboveHeapMb, if its heap is known', () => {
    expect(shouldRecycle({ aboveHeapMb: 64 }, fresh)).toBe(false);
    expect(shouldRecycle({ aboveHeapMb: 64 }, { ...fresh, memory: { heapMb: 64 } })).toBe(false);
    expect(shouldRecycle({ aboveHeapMb: 64 }, { ...fresh, memory: { heapMb: 64.5 } })).toBe(true);
  });

  it('is at its age', () => {
    expect(shouldRecycle({ afterMs: 10 }, { ...fresh, aged: true })).toBe(true);
  });

  it('comes to a second try after a second, and after twice as long each time, up to a minute', () => {
    expect([1, 2, 3, 20].map(recycleRetryDelay)).toEqual([1_000, 2_000, 4_000, 60_000]);
  });
});

describe('a worker that is recycled', () => {
  const recycle = { aboveHeapMb: 64 };
  const tooMuch = { memory: { heapMb: 65 } };

  /** Creates a worker with `inHand` tasks and too much heap in use. It answers two of the tasks. */
  function due(inHand: number): Crewing {
    const crewing = new Crewing({ recycle, stopTimeout: 50 }).allReady();
    crewing.give(1, inHand);
    crewing.said();
    crewing.link(1).answers(2, tooMuch);
    return crewing;
  }

  it('works on until its replacement is ready', () => {
    const crewing = due(2);
    expect(crewing.said()).toEqual(['frame 1 outcomes', '1 is idle', 'joined 2']);
    crewing.give(1, 2);
    crewing.link(1).answers(2);
    expect(crewing.link(1).heard).toEqual(['tasks', 'tasks']);
    expect(crewing.log).not.toContain('retiring 1');
  });

  it('is retired before its replacement is passed on as ready, and leaves with empty hands', () => {
    const crewing = due(2);
    crewing.said();
    crewing.link(2).ready();
    expect(crewing.said()).toEqual(['2 is idle', 'retiring 1', '1 is stopping', 'frame 2 ready']);
    crewing.link(1).stops();
    expect(crewing.said()).toEqual(['frame 1 stopped', '1 is stopped', 'left 1, struck off']);
  });

  it('finishes what it has first, and is busy or idle as ever until then', () => {
    const crewing = due(4);
    crewing.link(2).ready();
    expect(crewing.log).toContain('retiring 1');
    crewing.said();
    crewing.link(1).answers(1);
    expect(crewing.said()).toEqual(['frame 1 outcomes']);
    expect(crewing.link(1).heard).toEqual(['tasks']);
    crewing.link(1).answers(1);
    expect(crewing.said()).toEqual(['frame 1 outcomes', '1 is idle', '1 is stopping', 'frame 2 ready']);
    expect(crewing.link(1).heard).toEqual(['tasks', 'stop']);
  });

  it('has its replacement let in when it has a place free', () => {
    const crewing = new Crewing({ recycle, concurrency: 2 }).allReady();
    crewing.give(1, 4);
    crewing.link(1).answers(1, tooMuch);
    crewing.link(2).ready();
    expect(crewing.log).not.toContain('frame 2 ready');
    crewing.link(1).answers(1);
    expect(crewing.log).not.toContain('frame 2 ready');
    crewing.link(1).answers(1);
    expect(crewing.log).toContain('frame 2 ready');
  });

  it('has its replacement let in when what waited is taken back from it', () => {
    const crewing = due(4);
    crewing.link(2).ready();
    crewing.link(1).gives = [3];
    crewing.crew.revokeUnstarted(1, 1);
    expect(crewing.log).not.toContain('frame 2 ready');
    crewing.link(1).gives = [2];
    crewing.crew.revokeUnstarted(1, 1);
    expect(crewing.log).toContain('frame 2 ready');
  });

  it('leaves nobody let in once the crew is stopping', () => {
    const crewing = due(3);
    crewing.link(2).ready();
    crewing.crew.stop();
    crewing.link(1).answers(1);
    expect(crewing.log).not.toContain('frame 2 ready');
  });

  it('is gone before the one that took its place is replaced itself', () => {
    const crewing = due(2);
    crewing.link(2).ready();
    crewing.give(2);
    crewing.link(2).answers(1, tooMuch);
    expect(crewing.links).toHaveLength(2);
    crewing.link(1).stops();
    expect(crewing.links).toHaveLength(3);
  });

  it('is ended by force if it has not gone within stopTimeout, which is no loss', () => {
    const crewing = due(2);
    crewing.link(2).ready();
    crewing.pass(50);
    expect(crewing.link(1).terminations).toBe(1);
    crewing.said();
    crewing.link(1).exits();
    expect(crewing.said()).toEqual(['1 is stopped', 'left 1, struck off']);
    expect(crewing.links).toHaveLength(2);
  });

  it('gets one replacement, however often it is found due', () => {
    const crewing = due(9);
    crewing.link(1).answers(2);
    crewing.link(1).answers(2);
    expect(crewing.links).toHaveLength(2);
    crewing.link(2).ready();
    crewing.link(1).answers(2);
    crewing.link(1).answers(1);
    crewing.link(1).stops();
    crewing.pass(60_000);
    expect(crewing.links).toHaveLength(2);
  });

  it('leaves a crew whose size is kept: nobody else is started for it, nobody goes for its replacement', () => {
    const crewing = new Crewing({ size: { min: 1, max: 3 }, recycle, idleTimeout: 100 }).allReady();
    crewing.give(1);
    crewing.link(1).answers(1, tooMuch);
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(2);
    expect(crewing.link(1).heard).toEqual(['tasks']);
    crewing.link(2).ready();
    crewing.link(1).stops();
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(2);
    expect(crewing.link(2).heard).toEqual([]);
  });

  it('stays if its replacement cannot be started, which is tried again after a wait, longer each time', () => {
    const crewing = due(9);
    crewing.said();
    crewing.link(2).dies({ atStart: true });
    expect(crewing.said()).toEqual([
      '2 failed to replace 1: exited with code 3',
      'lost 2',
      '2 is lost',
      'left 2, struck off',
    ]);
    crewing.link(1).answers(2);
    crewing.pass(999);
    expect(crewing.links).toHaveLength(2);
    crewing.pass(1);
    crewing.link(3).dies({ atStart: true });
    crewing.pass(1_999);
    expect(crewing.links).toHaveLength(3);
    crewing.pass(1);
    crewing.link(4).dies({ atStart: true });
    crewing.pass(4_000);
    expect(crewing.link(1).heard).toEqual(['tasks']);
    crewing.link(5).ready();
    expect(crewing.log).toContain('retiring 1');
    expect(crewing.log.filter((line) => line.startsWith('deserted'))).toEqual([]);
  });

  it('is tried again after a second anew, once a replacement has come', () => {
    const crewing = due(2);
    crewing.link(2).dies({ atStart: true });
    crewing.pass(1_000);
    crewing.link(3).ready();
    crewing.link(1).stops();
    crewing.give(3, 2);
    crewing.link(3).answers(2, tooMuch);
    crewing.link(4).dies({ atStart: true });
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(5);
  });

  it('takes the waiting with it when it is lost: who comes after it is replaced when it is due itself', () => {
    const crewing = due(2);
    crewing.link(2).dies({ atStart: true });
    crewing.link(1).dies();
    crewing.pass(0);
    crewing.link(3).ready();
    crewing.give(3, 2);
    crewing.link(3).answers(2, tooMuch);
    expect(crewing.links).toHaveLength(4);
  });

  it('has its place taken at once by the one that was to come, if it is lost before', () => {
    const crewing = due(2);
    crewing.link(1).dies();
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(2);
    crewing.said();
    crewing.link(2).ready();
    expect(crewing.said()).toEqual(['2 is idle', 'frame 2 ready']);
  });

  it('is missed by nobody if it is lost after it has retired', () => {
    const crewing = due(4);
    crewing.link(2).ready();
    crewing.said();
    crewing.link(1).dies();
    expect(crewing.said()).toEqual(['frame 2 ready', 'lost 1', '1 is lost', 'left 1, struck off']);
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(2);
  });

  it('does not hide an outage while it finishes its tasks, as it takes no new ones', () => {
    const crewing = new Crewing({ recycle, concurrency: 3 }).allReady();
    crewing.give(1, 4);
    crewing.link(1).answers(2, tooMuch);
    crewing.link(2).ready();
    for (const id of [2, 3, 4]) {
      crewing.link(id).dies({ atStart: true });
      crewing.pass(100);
    }
    crewing.link(5).ready();
    expect(crewing.log.filter((line) => /^(out|back|deserted)/.test(line))).toEqual([
      'out since 200: exited with code 3',
      'back',
    ]);
  });

  it('leaves nobody deserted who are leaving anyway', () => {
    const crewing = new Crewing({ recycle, concurrency: 3 }).allReady();
    crewing.give(1, 4);
    crewing.link(1).answers(2, tooMuch);
    crewing.link(2).ready();
    for (const id of [2, 3, 4]) {
      crewing.link(id).dies({ atStart: true });
      crewing.pass(100);
    }
    crewing.crew.stop();
    crewing.link(1).stops();
    expect(crewing.log.filter((line) => line.startsWith('deserted'))).toEqual([]);
  });

  it('is not replaced while the crew is stopping, and what was under way is given up', () => {
    const stopped = new Crewing({ recycle }).allReady();
    stopped.give(1);
    stopped.crew.stop();
    stopped.link(1).answers(1, tooMuch);
    expect(stopped.links).toHaveLength(1);

    const underWay = due(2);
    underWay.crew.stop();
    expect(underWay.links.map(({ heard }) => heard.at(-1))).toEqual(['stop', 'stop']);
    underWay.said();
    underWay.link(2).ready();
    expect(underWay.said()).toEqual([]);
    for (const link of underWay.links) link.stops();
    expect(underWay.crew.isEmpty).toBe(true);
  });

  it('is not tried again once the crew is stopping', () => {
    const crewing = due(2);
    crewing.link(2).dies({ atStart: true });
    crewing.crew.stop();
    crewing.link(1).stops();
    crewing.pass(60_000);
    expect(crewing.links).toHaveLength(2);
  });

  it('goes without a replacement if it is idle and the others are enough', () => {
    const crewing = new Crewing({ size: { min: 1, max: 2 }, recycle: { afterMs: 50 }, idleTimeout: 100 });
    crewing.crew.setWantedWorkers(2);
    crewing.allReady();
    crewing.give(1);
    crewing.crew.setWantedWorkers(1);
    crewing.said();
    crewing.pass(50);
    expect(crewing.said()).toEqual(['retiring 2', '2 is stopping', 'joined 3']);
  });

  it('is due at its age without an answer, counted from when it was ready', () => {
    const crewing = new Crewing({ recycle: { afterMs: 50 } });
    crewing.pass(500);
    crewing.link(1).ready();
    crewing.pass(49);
    expect(crewing.links).toHaveLength(1);
    crewing.pass(1);
    expect(crewing.links).toHaveLength(2);
  });

  it('is due when its answers tell of too much heap, the last that told', () => {
    const crewing = new Crewing({ recycle: { aboveHeapMb: 64 } }).allReady();
    crewing.give(1, 4);
    crewing.link(1).answers(1, { memory: { heapMb: 64 } });
    crewing.link(1).answers(1);
    expect(crewing.links).toHaveLength(1);
    crewing.link(1).answers(1, { memory: { heapMb: 65 } });
    expect(crewing.links).toHaveLength(2);
    crewing.link(2).dies({ atStart: true });
    crewing.link(1).answers(1);
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(3);
    crewing.link(3).dies({ atStart: true });
    crewing.link(1).answers(1, { memory: { heapMb: 20 } });
    crewing.pass(2_000);
    expect(crewing.links).toHaveLength(3);
  });

  it('is not let go for its idleness while its replacement is on its way', () => {
    const crewing = new Crewing({ size: { min: 1, max: 2 }, recycle, idleTimeout: 100 });
    crewing.crew.setWantedWorkers(2);
    crewing.allReady();
    crewing.give(2);
    crewing.link(2).answers(1, tooMuch);
    crewing.crew.setWantedWorkers(0);
    crewing.pass(50);
    crewing.give(1);
    crewing.said();
    crewing.pass(1_000);
    expect(crewing.said()).toEqual([]);
    crewing.link(3).ready();
    expect(crewing.said()).toEqual(['3 is idle', 'retiring 2', '2 is stopping', 'frame 3 ready']);
  });

  it('is not replaced twice where it is being ended by force', () => {
    const crewing = new Crewing({ recycle }).allReady();
    crewing.give(1, 2);
    crewing.crew.terminateWorker(1, 'stuck');
    crewing.link(1).answers(1, tooMuch);
    expect(crewing.links).toHaveLength(1);
    crewing.link(1).exits();
    crewing.pass(0);
    expect(crewing.links).toHaveLength(2);
  });
});

describe('a worker that may run so many tasks', () => {
  const started = (recycle: object, concurrency = 1): Crewing =>
    new Crewing({ recycle: { afterTasks: 2, ...recycle }, concurrency }).allReady();

  it('has its replacement started when it is given the last one', () => {
    const crewing = started({});
    crewing.give(1);
    expect(crewing.links).toHaveLength(1);
    crewing.give(1);
    expect(crewing.links).toHaveLength(2);
    crewing.link(2).ready();
    expect(crewing.said().slice(-2)).toEqual(['2 is idle', 'retiring 1']);
    crewing.link(1).answers(2);
    expect(crewing.said()).toEqual(['frame 1 outcomes', '1 is idle', '1 is stopping', 'frame 2 ready']);
  });

  it('gives some back and takes others while its replacement is on its way', () => {
    const crewing = started({});
    crewing.give(1, 2);
    crewing.link(1).gives = [1];
    crewing.crew.revokeUnstarted(1, 1);
    crewing.give(1);
    crewing.link(1).answers(2);
    expect(crewing.links).toHaveLength(2);
    expect(crewing.log).not.toContain('retiring 1');
  });

  it('leaves if its replacement cannot be started, and then another is: it may have been in the way', () => {
    const crewing = started({});
    crewing.give(1, 2);
    crewing.said();
    crewing.link(2).dies({ atStart: true });
    expect(crewing.said()).toEqual([
      '2 failed to replace 1: exited with code 3',
      'retiring 1',
      'lost 2',
      '2 is lost',
      'left 2, struck off',
    ]);
    crewing.link(1).answers(2);
    expect(crewing.links).toHaveLength(2);
    crewing.link(1).stops();
    expect(crewing.links).toHaveLength(3);
    crewing.said();
    crewing.link(3).ready();
    expect(crewing.said()).toEqual(['3 is idle', 'frame 3 ready']);
  });

  it('leaves also if it was given its last ones after its replacement could not be started', () => {
    const crewing = started({ aboveHeapMb: 64, afterTasks: 3 });
    crewing.give(1);
    crewing.link(1).answers(1, { memory: { heapMb: 65 } });
    crewing.link(2).dies({ atStart: true });
    expect(crewing.log).not.toContain('retiring 1');
    crewing.give(1);
    expect(crewing.log).not.toContain('retiring 1');
    crewing.give(1);
    expect(crewing.log).toContain('retiring 1');
  });
});

describe('recycling without overlap', () => {
  it('ends the old worker before the new one is started, and nothing is lost', () => {
    const crewing = new Crewing({ recycle: { afterTasks: 2, overlap: false } }).allReady();
    crewing.give(1, 2);
    crewing.said();
    crewing.link(1).answers(1);
    crewing.link(1).answers(1);
    expect(crewing.said()).toEqual(['frame 1 outcomes', 'frame 1 outcomes', '1 is idle', '1 is stopping']);
    crewing.link(1).stops();
    expect(crewing.said()).toEqual(['frame 1 stopped', 'joined 2', '1 is stopped', 'left 1, struck off']);
    expect(crewing.losses).toEqual([]);
  });

  it('by age and by heap, too', () => {
    const aged = new Crewing({ recycle: { afterMs: 50, overlap: false } }).allReady();
    aged.pass(50);
    expect(aged.link(1).heard).toEqual(['stop']);
    expect(aged.links).toHaveLength(1);
    const heavy = new Crewing({ recycle: { aboveHeapMb: 64, overlap: false } }).allReady();
    heavy.give(1);
    heavy.link(1).answers(1, { memory: { heapMb: 65 } });
    expect(heavy.link(1).heard).toEqual(['tasks', 'stop']);
  });

  it('starts nobody while the crew is stopping', () => {
    const crewing = new Crewing({ recycle: { afterTasks: 1, overlap: false } }).allReady();
    crewing.give(1);
    crewing.link(1).answers(1);
    crewing.crew.stop();
    crewing.link(1).stops();
    crewing.pass(60_000);
    expect(crewing.links).toHaveLength(1);
    expect(crewing.crew.isEmpty).toBe(true);
  });

  it('starts one in the place of a worker that dies on its way out', () => {
    const crewing = new Crewing({ recycle: { afterTasks: 1, overlap: false } }).allReady();
    crewing.give(1);
    crewing.link(1).answers(1);
    crewing.link(1).dies();
    expect(crewing.links).toHaveLength(2);
  });
});
