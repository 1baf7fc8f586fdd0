import { describe, expect, it } from 'vitest';
import { leases, ofType, Planning } from './plan-driver.js';

const [GPU, ANY] = [1, 2];

function planning(config: ConstructorParameters<typeof Planning>[0] = {}) {
  const p = new Planning({ hasLabels: true, ...config });
  p.open(GPU, { label: 'gpu' });
  p.open(ANY);
  return { p, join: (worker: number, ...labels: string[]) => p.apply({ type: 'worker-ready', worker, labels }) };
}

describe.each([{}])('with %j', (config) => {
  it('tasks wait for a worker with their label, and hold up no others', () => {
    const { p, join } = planning(config);
    join(1, 'disk');
    join(2);
    expect(leases(p.pulled(GPU, 'g', 'h'))).toEqual([]);
    expect(leases(p.pulled(ANY, 'a'))).toEqual(['1: a']);
    expect(leases(join(3, 'disk', 'gpu'))).toEqual(['3: g']);
    expect(leases(p.lost(3, [0]))).toEqual([]);
    expect(leases(p.pulled(ANY, 'b'))).toEqual(['2: b']);
    expect(leases(join(4, 'gpu'))).toEqual(['4: g']);
  });

  it('a worker with a label serves both kinds in turns', () => {
    const { p, join } = planning(config);
    p.pulled(GPU, 'g', 'h');
    p.pulled(ANY, 'a', 'b');
    const commands = [...join(1, 'gpu'), ...[0, 1, 2].flatMap((first) => p.answered(1, { first }))];
    expect(leases(commands)).toEqual(['1: a', '1: g', '1: b', '1: h']);
  });

  it('a task goes to a worker that has moved to a host with its label', () => {
    const { p, join } = planning(config);
    join(1);
    expect(leases(p.pulled(GPU, 'g'))).toEqual([]);
    expect(leases(p.apply({ type: 'worker-relabelled', worker: 1, labels: ['gpu'] }))).toEqual(['1: g']);
  });

  it('wakes for a task with a label that waits for the rate', () => {
    const { p, join } = planning({ ...config, rate: { limit: 1, perMs: 100 } });
    join(1, 'gpu');
    p.pulled(GPU, 'g', 'h');
    p.answered(1, { first: 0 });
    expect(p.state.wakeAt).toBe(100);
  });
});

it('takes tasks back only for a worker that may run them', () => {
  const { p, join } = planning({ batch: 4 });
  join(1, 'gpu');
  p.pulled(GPU, 'g', 'h', 'i', 'j');
  p.state.now = 1000;
  expect(ofType(join(2), 'take-back')).toEqual([]);
  expect(ofType(join(3, 'gpu'), 'take-back')).toMatchObject([{ worker: 1 }]);
});
