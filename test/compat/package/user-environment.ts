/** Returns the environment of a user: nothing of the test run, of the `npm` around it, or of its loaders. */
export const userEnvironment = (): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) =>
        !/^(VITEST|NODE_(ENV|OPTIONS)|npm_(package|lifecycle|config_local_prefix|config_dry_run)|INIT_CWD)/.test(name),
    ),
  );

/** The same, for commands that ask the registry. */
export const npmEnvironment = (): NodeJS.ProcessEnv => ({
  ...userEnvironment(),
  NODE_EXTRA_CA_CERTS: process.env.CA_CERTS_FOR_NPM,
});
