// `#development` in the production build for browsers, where it replaces `development.ts`.

/** The build removes the code that this makes unreachable. */
export const DEVELOPMENT: boolean = false;
