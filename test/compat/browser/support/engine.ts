// What tests can do in all three engines, although they have different drivers.
import { BROWSER, startBrowser } from './browsers.js';
import { openWebKitTab } from './webkit.js';

export interface Tab {
  /** Evaluates an expression in the page and awaits it. */
  evaluate(expression: string): Promise<unknown>;
  /** Returns the console messages and uncaught errors since the previous call. */
  takeLogs(): Promise<string[]>;
  countWorkers(): number;
  close(): Promise<void>;
}

export interface Engine {
  /** Opens a URL in a tab that shares no cache or storage with any other. The caller closes it. */
  open(url: string): Promise<Tab>;
  close(): Promise<void>;
}

/** Starts the engine that `TEST_BROWSER` names. */
export async function startEngine(): Promise<Engine> {
  if (BROWSER === 'webkit') return { open: openWebKitTab, close: async () => {} };
  const browser = await startBrowser(BROWSER);
  return {
    async open(url) {
      const page = await browser.newPage();
      const logs: string[] = [];
      page.on('console', (message) => logs.push(message.text()));
      page.on('pageerror', (error) => logs.push(String(error)));
      await page.goto(url);
      return {
        evaluate: (expression) => page.evaluate(expression),
        takeLogs: async () => logs.splice(0),
        countWorkers: () => page.workers().length,
        close: () => page.close(),
      };
    },
    close: () => browser.close(),
  };
}

/** Evaluates an expression, which may contain `await`. The outcome is sent as JSON, because each driver converts values differently. */
export async function evaluateAsJson<Value>(tab: Tab, expression: string): Promise<Value> {
  const json = await tab.evaluate(`(async () => {
    try {
      return JSON.stringify({ value: await (${expression}) });
    } catch (error) {
      return JSON.stringify({ error: String(error) + '\\n' + (error?.stack ?? '') });
    }
  })()`);
  const outcome = JSON.parse(json as string);
  if ('error' in outcome) throw new Error(outcome.error);
  return outcome.value;
}
