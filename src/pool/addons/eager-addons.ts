import { KeyPolicy } from '../../addons/keys/key-policy.js';
import { UserPolicies } from '../../addons/policies/user-policies.js';
import { WindowPolicy } from '../../addons/windows/window-policy.js';

// Limits across machines build on those of one pool.
export { type DuplicateQueue, Duplicates } from '../../addons/keys/duplicates.js';
export { KeyPolicy };

type Load<Addon> = () => Addon | Promise<Addon>;

/** The add-ons that a pool loads by option. */
export interface AddonTable {
  readonly keys: Load<typeof KeyPolicy>;
  readonly windows: Load<typeof WindowPolicy>;
  readonly policies: Load<typeof UserPolicies>;
}

/** Has them at once. Browsers use `lazy-addons.ts` instead. */
export const ADDONS: AddonTable = { keys: () => KeyPolicy, windows: () => WindowPolicy, policies: () => UserPolicies };
