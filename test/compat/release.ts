/**
 * Whether this is `npm run test:matrix`. Some files also run in `npm run test:e2e`, which leaves out their slow tests
 * and variants that a change to the library rarely affects.
 */
export const IS_RELEASE: boolean = process.env.TEST_RELEASE === '1';
