import { delimiter } from 'node:path';
import { describe, expect, it } from 'vitest';
import { findBrowser, withoutBrowser } from './browsers.mjs';

const runnable = process.execPath;

describe.each([
  ['chromium', 'Chromium', 'CHROMIUM_BIN', 'chromium'],
  ['firefox', 'Firefox', 'FIREFOX_BIN', 'firefox-esr'],
  ['webkit', 'WebKitWebDriver', 'WEBKIT_DRIVER_BIN', 'webkit2gtk-driver xvfb xauth'],
] as const)('%s', (name, title, variable, packages) => {
  it(`is the path in ${variable}, regardless of the PATH`, () => {
    expect(findBrowser(name, { [variable]: runnable, PATH: '' })).toBe(runnable);
  });

  it(`is missing if ${variable} cannot be run, and one line says so`, () => {
    const env = { [variable]: '/there/is/none', PATH: process.env.PATH };
    expect(findBrowser(name, env)).toBeUndefined();
    expect(withoutBrowser(name, env)).toBe(
      `${title} is needed, but ${variable} is /there/is/none, which cannot be run. Install it (Debian: apt-get install ${packages}), or name another in ${variable}.`,
    );
  });

  it('is missing on a PATH without one, and the line says how to get it', () => {
    const env = { PATH: ['/there/is/none', '/nor/there'].join(delimiter) };
    // On other systems an installed browser is found without the PATH.
    if (process.platform === 'linux') expect(findBrowser(name, env)).toBeUndefined();
    expect(withoutBrowser(name, env)).toContain(
      `there is no ${title} on the PATH. Install it (Debian: apt-get install`,
    );
  });
});
