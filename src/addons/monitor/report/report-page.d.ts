// Declares the script and the style of the page, which the build makes: see scripts/build.mjs.
declare module '#report-page' {
  export const script: string;
  export const style: string;
}
