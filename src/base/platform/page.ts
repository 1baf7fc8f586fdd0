// `#server` in browsers. See `server.ts`.

export const SERVER: boolean = false;
