import { type Browser, chromium, firefox } from 'playwright-core';
import { type BrowserName, CHROMIUM_FLAGS, findBrowser, withoutBrowser } from '../../../support/browsers.mjs';

/** The browser of the tests that run in more than one. Each has its own Vitest project. */
export const BROWSER = (process.env.TEST_BROWSER ?? 'chromium') as BrowserName;

/**
 * A host that resolves to this machine but is not a secure context. WebKit has no setting that maps names to addresses.
 */
export const INSECURE_HOST = BROWSER === 'webkit' ? '[::ffff:127.0.0.1]' : 'insecure.test';

/** Starts a browser with an empty, temporary profile. Each context has a separate cache. */
export async function startBrowser(name: BrowserName): Promise<Browser> {
  // While other tests run, a browser may get a fifth of a core, and Playwright's default of 30 s is too short.
  return (await launch(name)).on('context', (context) => context.setDefaultTimeout(180_000));
}

function launch(name: BrowserName): Promise<Browser> {
  if (name === 'webkit') throw new Error('Playwright cannot drive WebKitGTK: use startEngine()');
  const executablePath = findBrowser(name);
  if (!executablePath) throw new Error(withoutBrowser(name));
  if (name === 'chromium') {
    const args = [...CHROMIUM_FLAGS, `--host-resolver-rules=MAP ${INSECURE_HOST} 127.0.0.1`];
    return chromium.launch({ executablePath, args });
  }
  // With this channel Playwright drives an ordinary Firefox, not one of its own.
  return firefox.launch({
    executablePath,
    channel: 'moz-firefox',
    firefoxUserPrefs: { 'network.dns.localDomains': INSECURE_HOST },
  });
}

// For the tests outside `test/compat`, which cannot import its packages.
export type { Browser, BrowserContextOptions, Page } from 'playwright-core';
export type Axe = typeof import('axe-core');
