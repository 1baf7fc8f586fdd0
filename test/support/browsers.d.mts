export type BrowserName = 'chromium' | 'firefox' | 'webkit';
type Env = Readonly<Record<string, string | undefined>>;

export const CHROMIUM_FLAGS: readonly string[];

/** Returns the path in CHROMIUM_BIN, FIREFOX_BIN or WEBKIT_DRIVER_BIN, or else the first such browser on the PATH, or undefined if there is none. */
export function findBrowser(name: BrowserName, env?: Env): string | undefined;
/** One line that says why a browser was not found, and how to get it. */
export function withoutBrowser(name: BrowserName, env?: Env): string;
