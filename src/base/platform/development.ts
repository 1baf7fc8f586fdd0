// `#development` in Node, and in browsers under the `development` export condition. Other browser builds use
// `production.ts`.

/** Whether this build includes diagnostics, which help to find mistakes and do not affect a correct program. */
export const DEVELOPMENT: boolean = true;
