// A minimal client of the DevTools protocol. Playwright would distort the startup time,
// because it pauses each new worker until it has attached a debugger.
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CHROMIUM_FLAGS, findBrowser } from '../../test/support/browsers.mjs';

/** The browser counts as idle once its processes use at most this much CPU time in one interval. */
const IDLE_CPU_MS = 25;
const IDLE_INTERVAL_MS = 500;

export function startChromium() {
  const profile = mkdtempSync(join(tmpdir(), 'rearguard-bench-'));
  process.once('exit', () => rmSync(profile, { recursive: true, force: true, maxRetries: 5 }));
  const flags = [...CHROMIUM_FLAGS, '--remote-debugging-pipe', `--user-data-dir=${profile}`, '--no-startup-window'];
  const child = spawn(findBrowser('chromium'), flags, { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] });
  const closed = once(child, 'close');
  const { send, events } = connect(child, closed);

  async function open(url) {
    const { targetId } = await send('Target.createTarget', { url: 'about:blank' });
    const { sessionId } = await send('Target.attachToTarget', { targetId, flatten: true });
    const sendToPage = (method, params) => send(method, params, sessionId);
    await sendToPage('Page.enable');
    await Promise.all([once(events, 'Page.loadEventFired'), sendToPage('Page.navigate', { url })]);
    await sendToPage('Performance.enable');
    return {
      async evaluate(code) {
        const params = { expression: `(async () => ${code})()`, awaitPromise: true, returnByValue: true };
        const { result, exceptionDetails } = await sendToPage('Runtime.evaluate', params);
        if (exceptionDetails) throw new Error(exceptionDetails.exception?.description ?? exceptionDetails.text);
        return result.value;
      },
      async mainThreadCpuMs() {
        const { metrics } = await sendToPage('Performance.getMetrics');
        return metrics.find(({ name }) => name === 'ThreadTime').value * 1000;
      },
    };
  }

  async function totalCpuMs() {
    const { processInfo } = await send('SystemInfo.getProcessInfo');
    return processInfo.reduce((sum, { cpuTime }) => sum + cpuTime * 1000, 0);
  }

  /** Lets the browser finish its own startup, which would otherwise compete with the workers. */
  async function waitUntilIdle() {
    let before;
    do {
      before = await totalCpuMs();
      await sleep(IDLE_INTERVAL_MS);
    } while ((await totalCpuMs()) - before > IDLE_CPU_MS);
  }

  const close = () => Promise.allSettled([send('Browser.close'), closed]);
  // Exiting normally after Ctrl-C or a timeout removes the profile.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => close().then(() => process.exit(1)));
  return { open, waitUntilIdle, close };
}

/** Chromium reads commands from file descriptor 3 and answers on 4. Each message is JSON followed by a null byte. */
function connect({ stdio: [, , , commands, messages] }, closed) {
  const events = new EventEmitter();
  let incomplete = '';
  messages.setEncoding('utf8').on('data', (chunk) => {
    const texts = (incomplete + chunk).split('\0');
    incomplete = texts.pop();
    for (const message of texts.map((text) => JSON.parse(text)))
      events.emit(message.method ?? `reply ${message.id}`, message);
  });
  // A broken pipe means that Chromium has exited, which `send` reports.
  for (const pipe of [commands, messages]) pipe.on('error', () => {});
  const exited = closed.then(() => [{ error: { message: 'Chromium has exited' } }]);

  let lastId = 0;
  async function send(method, params, sessionId) {
    const id = ++lastId;
    commands.write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    const [{ result, error }] = await Promise.race([once(events, `reply ${id}`), exited]);
    if (error) throw new Error(`${method} failed: ${error.message}`);
    return result;
  }
  return { send, events };
}
