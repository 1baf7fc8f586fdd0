import { type InlineWorkerOptions, inlineWorker } from 'rearguard/testing';
import { expect, test } from 'vitest';
import { OptionError } from '../../../src/errors.js';
import { inlineLinks } from '../../../src/workers/inline-link.js';

const solve = (task: number) => task;

test('an inline worker is a module, with faults only if some were given', () => {
  const hooks = { setup() {} };
  expect(inlineWorker(solve)).toStrictEqual({ solve, hooks: {}, links: inlineLinks });
  expect(inlineWorker(solve, hooks, {})).toStrictEqual({ solve, hooks, links: inlineLinks });
  const fault = { frame: 2, direction: 'to-worker', do: 'crash' } as const;
  expect(inlineWorker(solve, hooks, { faults: [fault] })).toMatchObject({ solve, hooks, faults: [fault] });
});

test.each<[string, unknown, string]>([
  ['faults that are not an array', { faults: {} }, 'faults must be an array of faults: got {}'],
  ['a fault that is not an object', { faults: [1] }, 'faults[0] must be an object: got 1'],
  ['an empty fault', { faults: [{}] }, 'faults[0].frame must be a positive integer: got undefined'],
  [
    'a frame number that is too low',
    { faults: [{ frame: 0, direction: 'to-worker', do: 'lose' }] },
    'faults[0].frame must be a positive integer: got 0',
  ],
  [
    'an invalid direction',
    { faults: [{ frame: 1, do: 'lose' }] },
    'faults[0].direction must be "to-worker" or "from-worker": got undefined',
  ],
  [
    'an unknown kind',
    { faults: [{ frame: 1, direction: 'to-worker', do: 'drop' }] },
    'faults[0].do must be "lose" or "delay" or "duplicate" or "crash": got "drop"',
  ],
  [
    'a delay without a duration',
    { faults: [{ frame: 1, direction: 'to-worker', do: 'delay' }] },
    'faults[0].duration must be a number of milliseconds with do: "delay": got undefined',
  ],
  [
    'a negative delay',
    { faults: [{ frame: 1, direction: 'to-worker', do: 'delay', duration: -1 }] },
    'faults[0].duration must be a positive number of milliseconds, up to 2147483647: got -1',
  ],
  [
    'a duration on a fault that is not a delay',
    { faults: [{ frame: 1, direction: 'to-worker', do: 'lose', duration: 5 }] },
    'faults[0].duration must be omitted with do: "lose": got 5',
  ],
  [
    'a worker number that is too low',
    { faults: [{ frame: 1, direction: 'to-worker', do: 'lose', worker: 0 }] },
    'faults[0].worker must be a positive integer: got 0',
  ],
  [
    'an invalid second fault',
    {
      faults: [
        { frame: 1, direction: 'to-worker', do: 'lose' },
        { frame: 1, direction: 'to-worker', do: 'lose', wroker: 1 },
      ],
    },
    'unknown option "faults[1].wroker": did you mean "faults[1].worker"?',
  ],
  ['a misspelt option', { fault: [] }, 'unknown option "fault": did you mean "faults"?'],
])('rejects %s, with advice', (_, options, message) => {
  const call = () => inlineWorker(solve, {}, options as InlineWorkerOptions);
  expect(call).toThrow(OptionError);
  expect(call).toThrow(message);
});

test('rejects a misspelt hook synchronously', () => {
  const call = () => inlineWorker(solve, { tearDown() {} } as never);
  expect(call).toThrow(OptionError);
  expect(call).toThrow('unknown option "hooks.tearDown": did you mean "hooks.teardown"?');
});
