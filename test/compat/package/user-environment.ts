/** Returns a user environment, without the variables of the test run, npm or loaders. */
export const userEnvironment = (): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) =>
        !/^(VITEST|NODE_(ENV|OPTIONS)|npm_(package|lifecycle|config_local_prefix|config_dry_run)|INIT_CWD)/.test(name),
    ),
  );

/** Returns a user environment for commands that access the registry. */
export const npmEnvironment = (): NodeJS.ProcessEnv => ({
  ...userEnvironment(),
  NODE_EXTRA_CA_CERTS: process.env.CA_CERTS_FOR_NPM,
});
