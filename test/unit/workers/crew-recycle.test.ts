import { describe, expect, it } from 'vitest';
import { shouldRecycle } from '../../../src/workers/recycle-policy.js';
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

  it('finishes what it has first, and is busy or idle as ever until then', () => {
    const crewing = due(4);
    expect(crewing.log).toContain('retiring 1');
    crewing.said();
    crewing.link(1).answers(1);
    expect(crewing.said()).toEqual(['frame 1 outcomes']);
    expect(crewing.link(1).heard).toEqual(['tasks']);
    crewing.link(1).answers(1);
    expect(crewing.said()).toEqual(['frame 1 outcomes', '1 is idle', '1 is stopping']);
    expect(crewing.link(1).heard).toEqual(['tasks', 'stop']);
  });

  it('is ended by force if it has not gone within stopTimeout, which is no loss', () => {
    const crewing = due(2);
    crewing.pass(50);
    expect(crewing.link(1).terminations).toBe(1);
    crewing.said();
    crewing.link(1).exits();
    expect(crewing.said()).toEqual(['joined 2', '1 is stopped', 'left 1, struck off']);
    expect(crewing.links).toHaveLength(2);
  });

  it('gets one replacement, however often it is found due', () => {
    const crewing = due(9);
    crewing.link(1).answers(2);
    crewing.link(1).answers(2);
    expect(crewing.links).toHaveLength(1);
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
    expect(crewing.links).toHaveLength(1);
    crewing.link(1).stops();
    crewing.link(2).ready();
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(2);
    expect(crewing.link(2).heard).toEqual([]);
  });

  it('is replaced once if it is lost after it has retired', () => {
    const crewing = due(4);
    crewing.said();
    crewing.link(1).dies();
    expect(crewing.said()).toEqual(['lost 1', 'joined 2', '1 is lost', 'left 1, struck off']);
    crewing.pass(1_000);
    expect(crewing.links).toHaveLength(2);
  });

  it('is not replaced while the crew is stopping', () => {
    const stopped = new Crewing({ recycle }).allReady();
    stopped.give(1);
    stopped.crew.stop();
    stopped.link(1).answers(1, tooMuch);
    expect(stopped.links).toHaveLength(1);
  });

  it('goes without a replacement if it is idle and the others are enough', () => {
    const crewing = new Crewing({ size: { min: 1, max: 2 }, recycle: { afterMs: 50 }, idleTimeout: 100 });
    crewing.crew.setWantedWorkers(2);
    crewing.allReady();
    crewing.give(1);
    crewing.crew.setWantedWorkers(1);
    crewing.said();
    crewing.pass(50);
    expect(crewing.said()).toEqual(['retiring 2', '2 is stopping', 'retiring 1']);
    crewing.link(1).answers(1);
    for (const id of [1, 2]) crewing.link(id).stops();
    expect(crewing.links).toHaveLength(3);
  });

  it('is due at its age without an answer, counted from when it was ready', () => {
    const crewing = new Crewing({ recycle: { afterMs: 50 } });
    crewing.pass(500);
    crewing.link(1).ready();
    crewing.pass(49);
    expect(crewing.log).not.toContain('retiring 1');
    crewing.pass(1);
    expect(crewing.log).toContain('retiring 1');
  });

  it('is due when its answers tell of too much heap', () => {
    const crewing = new Crewing({ recycle: { aboveHeapMb: 64 } }).allReady();
    crewing.give(1, 4);
    crewing.link(1).answers(1, { memory: { heapMb: 64 } });
    crewing.link(1).answers(1);
    expect(crewing.log).not.toContain('retiring 1');
    crewing.link(1).answers(1, tooMuch);
    expect(crewing.log).toContain('retiring 1');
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

describe('recycling', () => {
  it('ends the old worker before the new one is started, and nothing is lost', () => {
    const crewing = new Crewing({ recycle: { afterTasks: 2 } }).allReady();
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
    const aged = new Crewing({ recycle: { afterMs: 50 } }).allReady();
    aged.pass(50);
    expect(aged.link(1).heard).toEqual(['stop']);
    expect(aged.links).toHaveLength(1);
    const heavy = new Crewing({ recycle: { aboveHeapMb: 64 } }).allReady();
    heavy.give(1);
    heavy.link(1).answers(1, { memory: { heapMb: 65 } });
    expect(heavy.link(1).heard).toEqual(['tasks', 'stop']);
  });

  it('starts nobody while the crew is stopping', () => {
    const crewing = new Crewing({ recycle: { afterTasks: 1 } }).allReady();
    crewing.give(1);
    crewing.link(1).answers(1);
    crewing.crew.stop();
    crewing.link(1).stops();
    crewing.pass(60_000);
    expect(crewing.links).toHaveLength(1);
    expect(crewing.crew.isEmpty).toBe(true);
  });

  it('starts one in the place of a worker that dies on its way out', () => {
    const crewing = new Crewing({ recycle: { afterTasks: 1 } }).allReady();
    crewing.give(1);
    crewing.link(1).answers(1);
    crewing.link(1).dies();
    expect(crewing.links).toHaveLength(2);
  });
});
