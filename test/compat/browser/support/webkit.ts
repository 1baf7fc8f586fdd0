// Playwright can drive only its own build of WebKit, so these tests talk WebDriver to the system's WebKitGTK.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { findBrowser, withoutBrowser } from '../../../support/browsers.mjs';
import { freePorts } from '../../../support/nats/nats-server.mjs';
import type { Tab } from './engine.js';

const TIMEOUT_MS = 180_000;

/** Runs a command until stdin closes, which it also does if the test process is killed. Then it ends the process group. */
const UNTIL_STDIN_CLOSES = '("$@"; kill 0) & read line; kill 0';

/** WebDriver cannot read the console, so the page records its own messages. Those of its workers are not seen. */
const RECORD_LOGS = `
  window.recordedLogs = [];
  const record = (...parts) => void recordedLogs.push(parts.map(String).join(' '));
  for (const level of ['debug', 'log', 'info', 'warn', 'error']) console[level] = record;
  addEventListener('error', ({ message }) => record(message));
  addEventListener('unhandledrejection', ({ reason }) => record(reason));`;

/** Opens a URL in a new instance of WebKit. A driver supports only one session, so each tab has its own. */
export async function openWebKitTab(url: string): Promise<Tab> {
  const [port] = (await freePorts(1)) as [number];
  // Safari enables SharedArrayBuffer in cross-origin isolated pages. WebKitGTK has only a switch for all pages.
  const { headers } = await fetch(url, { method: 'HEAD' });
  const driver = startDriver(port, { JSC_useSharedArrayBuffer: String(headers.has('Cross-Origin-Embedder-Policy')) });
  const origin = `http://127.0.0.1:${port}`;
  try {
    await vi.waitUntil(() => {
      driver.throwIfExited();
      return fetch(`${origin}/status`).catch(() => false);
    }, TIMEOUT_MS);
    const capabilities = { alwaysMatch: { timeouts: { script: TIMEOUT_MS } } };
    const { sessionId } = await post<{ sessionId: string }>(`${origin}/session`, { capabilities });
    const session = `${origin}/session/${sessionId}`;
    await post(`${session}/url`, { url });
    const execute = <Value>(script: string) => post<Value>(`${session}/execute/sync`, { script, args: [] });
    await execute(RECORD_LOGS);
    return {
      evaluate: (expression) => execute(`return (${expression})`),
      takeLogs: () => execute('return recordedLogs.splice(0)'),
      countWorkers: driver.countWorkers,
      close: driver.stop,
    };
  } catch (error) {
    await driver.stop();
    throw error;
  }
}

function startDriver(port: number, env: Record<string, string>) {
  const executable = findBrowser('webkit');
  if (!executable) throw new Error(withoutBrowser('webkit'));
  const home = mkdtempSync(join(tmpdir(), 'webkit-'));
  const child = spawn('sh', ['-c', UNTIL_STDIN_CLOSES, 'sh', 'xvfb-run', '-a', executable, `--port=${port}`], {
    // Without an address, GTK would start a D-Bus daemon, which leaves the process group.
    env: { ...env, PATH: process.env.PATH, HOME: home, TMPDIR: home, DBUS_SESSION_BUS_ADDRESS: 'disabled:' },
    detached: true,
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  let stderr = '';
  child.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  // WebKit's processes inherit stderr, so this waits for them too.
  const closed = once(child, 'close');
  return {
    countWorkers() {
      const threads = execFileSync('ps', ['-L', '-o', 'comm=', '--sid', String(child.pid)], { encoding: 'utf8' });
      return threads.split('\n').filter((name) => name === 'WebCore: Worker').length;
    },
    throwIfExited() {
      if (child.signalCode === null) return;
      throw new Error(`WebKit did not start. It needs xvfb-run (Debian: apt-get install xvfb xauth).\n${stderr}`);
    },
    async stop() {
      child.stdin.destroy();
      await closed;
      rmSync(home, { recursive: true, force: true });
    },
  };
}

async function post<Value>(url: string, body: object): Promise<Value> {
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
  const { value } = await response.json();
  if (!response.ok) throw new Error(`WebKit: ${value.error}: ${value.message}`);
  return value;
}
