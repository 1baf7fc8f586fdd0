// Finds the browsers for the browser tests and benchmarks, and has the message for each that is missing.
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';

const BROWSERS = {
  chromium: {
    title: 'Chromium',
    variable: 'CHROMIUM_BIN',
    names: ['chromium', 'chromium-browser', 'google-chrome-stable', 'google-chrome'],
    elsewhere: '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
    debian: 'chromium',
  },
  firefox: {
    title: 'Firefox',
    variable: 'FIREFOX_BIN',
    names: ['firefox-esr', 'firefox'],
    elsewhere: '/Applications/Firefox.app/Contents/MacOS/firefox',
    debian: 'firefox-esr',
  },
  webkit: {
    title: 'WebKitWebDriver',
    variable: 'WEBKIT_DRIVER_BIN',
    names: ['WebKitWebDriver'],
    debian: 'webkit2gtk-driver xvfb xauth',
  },
};

/**
 * Each window of Chromium 156 renders the popups of its address bar, which takes a fifth of the time of these tests.
 * This flag replaces that of Playwright, so the others are from its list.
 */
const WITHOUT_FEATURES = `--disable-features=${[
  'WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI',
  'AimEnabled,AvoidUnnecessaryBeforeUnloadCheckSync,DestroyProfileOnBrowserClose,DialMediaRouteProvider,HttpsUpgrades',
  'GlobalMediaControls,LensOverlay,MediaRouter,NetworkTimeServiceQuerying,OptimizationHints,PaintHolding,Translate',
  'ThirdPartyStoragePartitioning,BlockOriginHeaderModificationOnRedirect,AvoidCorsURLLoaderRestartOnRedirect',
]}`;

export const CHROMIUM_FLAGS = [
  '--headless',
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  WITHOUT_FEATURES,
];

/** Returns the path in CHROMIUM_BIN, FIREFOX_BIN or WEBKIT_DRIVER_BIN, or else the first such browser on the PATH, or undefined if there is none. */
export function findBrowser(name, env = process.env) {
  const { variable, names, elsewhere } = BROWSERS[name];
  const folders = (env.PATH ?? '').split(delimiter);
  const candidates = env[variable]
    ? [env[variable]]
    : names.flatMap((file) => folders.map((folder) => join(folder, file))).concat(elsewhere ?? []);
  return candidates.find(isExecutable);
}

/** One line that says why a browser was not found, and how to get it. */
export function withoutBrowser(name, env = process.env) {
  const { title, variable, debian } = BROWSERS[name];
  const why = env[variable]
    ? `${variable} is ${env[variable]}, which cannot be run`
    : `there is no ${title} on the PATH`;
  return `${title} is needed, but ${why}. Install it (Debian: apt-get install ${debian}), or name another in ${variable}.`;
}

function isExecutable(file) {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
