/** Replaces `development.ts` in the production build for browsers. The build removes the code that this makes unreachable. */
export const DEVELOPMENT: boolean = false;
