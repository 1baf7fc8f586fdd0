import type { AddonTable } from './eager-addons.js';

/** Loads each add-on when a pool first needs it, so a page that does not use its options never does. */
export const ADDONS: AddonTable = {
  keys: /* @__PURE__ */ once(async () => (await import('../../addons/keys/key-policy.js')).KeyPolicy),
  windows: /* @__PURE__ */ once(async () => (await import('../../addons/windows/window-policy.js')).WindowPolicy),
  policies: /* @__PURE__ */ once(async () => (await import('../../addons/policies/user-policies.js')).UserPolicies),
};

/** Later pools get the add-on at once. If it could not be loaded, they try again. */
function once<Addon>(load: () => Promise<Addon>): () => Addon | Promise<Addon> {
  let loaded: Addon | undefined;
  const keep = (addon: Addon): Addon => {
    loaded = addon;
    return addon;
  };
  return () => loaded ?? load().then(keep);
}
