// The warning comes once in a process, so this test has a file of its own.
import { expect, it, vi } from 'vitest';
import { withFleet } from '../support/fleet/fleet.js';

it('warns once of an ackWait in which a host cannot reconnect', ({ onTestFinished }) =>
  withFleet(async (fleet) => {
    const warning = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => warning.mockRestore());
    for (const ackWait of [3_000, 2_999, 500]) fleet.open({ ackWait });
    expect(warning.mock.calls).toEqual([
      [
        expect.stringMatching(/^ackWait is 2999 ms.*at least 3000$/),
        { type: 'RearguardWarning', code: 'REARGUARD_ACK_WAIT' },
      ],
    ]);
  }));
