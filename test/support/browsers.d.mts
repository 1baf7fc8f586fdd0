export type BrowserName = 'chromium' | 'firefox';
type Env = Readonly<Record<string, string | undefined>>;

/** Returns the path in CHROMIUM_BIN or FIREFOX_BIN, or else the first such browser on the PATH, or undefined if there is none. */
export function findBrowser(name: BrowserName, env?: Env): string | undefined;
/** One line that says why a browser was not found, and how to get it. */
export function withoutBrowser(name: BrowserName, env?: Env): string;
