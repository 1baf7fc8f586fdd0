// Declares the script and the style of the page, which the build generates: see scripts/build.mjs.
declare module '#report-page' {
  export const script: string;
  export const style: string;
}
