// `#embedded/NAME` is the bundled code of `NAME.embedded.ts`: see scripts/build.mjs.
declare module '#embedded/*' {
  export const code: string;
}
