import { KeyPolicy } from '../../../src/addons/keys/key-policy.js';
import { WindowPolicy } from '../../../src/addons/windows/window-policy.js';
import type { Task } from '../../../src/base/contract/task.js';
import type { PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import type { Policy } from '../../../src/dispatch/plan/policies/policy.js';
import type { TaskScript, WorldScript } from './script.js';

/** Allows nothing, as a controller that waits out the rates of the one before. */
export class ShutGate implements Policy {
  allowance(): number {
    return 0;
  }
}

/** Parks once each task that needs a permit, as limits that several controllers share. */
export class PermitGate implements Policy {
  readonly asked: number[] = [];

  allowance(): number {
    return 1;
  }

  parks({ id, value }: Task): boolean {
    return (value as TaskScript).needsPermit === true && !this.asked.includes(id);
  }

  parked({ id }: Task): void {
    this.asked.push(id);
  }
}

/** Returns the policies that a world has from its start, in the order in which a pool adds them. */
export function policiesOf({ window, feeds }: WorldScript): Policy[] {
  const policies: Policy[] = [];
  if (window) policies.push(new WindowPolicy(window));
  if (feeds.some(({ routing }) => routing)) policies.push(new KeyPolicy());
  if (feeds.some(({ tasks }) => tasks.some(({ needsPermit }) => needsPermit))) policies.push(new PermitGate());
  return policies;
}

const find =
  <P extends Policy>(kind: new (...given: never[]) => P) =>
  ({ policies }: PlanState): P | undefined =>
    policies.find((each) => each instanceof kind) as P | undefined;

export const keysOf = find(KeyPolicy);
export const windowsOf = find(WindowPolicy);
export const shutGateOf = find(ShutGate);
export const permitGateOf = find(PermitGate);
