/**
 * Whether this build includes diagnostics, which help to find mistakes and do not affect a correct program. Node always
 * has them. Browsers have them under the `development` export condition, and use `production.ts` otherwise.
 */
export const DEVELOPMENT: boolean = true;
