// `#server` in Node, Bun and Deno. Browser builds use `page.ts`.

/** Whether this build runs outside browsers. Browser builds remove the code that depends on it. */
export const SERVER: boolean = true;
