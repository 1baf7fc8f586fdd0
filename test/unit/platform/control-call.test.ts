import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { MessageChannel, type MessagePort, type TransferListItem } from 'node:worker_threads';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { pack } from '../../../src/base/serialization/pack-values.js';
import type { Control } from '../../../src/base/wire/handshake.js';
import { moved, spawnControl } from '../../../src/platform/threads-js/spawn-control.js';

let channel: MessageChannel;

beforeEach(() => {
  channel = new MessageChannel();
});

afterEach(() => channel.port1.close());

/** Waits for the control module at one end of the channel. */
function spawn() {
  const { port1 } = channel;
  const call = spawnControl({
    post: (data, transfer) => port1.postMessage(data, transfer as TransferListItem[] | undefined),
  });
  port1.on('message', call.receive);
  return call;
}

/** Exposes a control module at the other end, as a new thread does. Returns a function that tries to expose another one. */
async function expose(control: Partial<Control>): Promise<(another: Partial<Control>) => void> {
  const { port2 } = channel;
  // A thread has its own copy of each module.
  vi.resetModules();
  const { exposeControl } = await import('../../../src/platform/threads-js/expose-control.js');
  const exposeHere = (module: Partial<Control>): void =>
    exposeControl(module as Control, {
      post: (data) => port2.postMessage(data),
      listen: (receive) => void port2.on('message', receive),
    });
  exposeHere(control);
  return exposeHere;
}

/** Exposes a `schedule` that does what is given, and returns it as the main thread sees it. */
async function schedule(work: (...args: unknown[]) => void): Promise<(...args: unknown[]) => Promise<void>> {
  const { control } = spawn();
  await expose({ schedule: work });
  return (await control).schedule as (...args: unknown[]) => Promise<void>;
}

const listeners = () => process.eventNames().map((name) => [name, process.listenerCount(name as 'exit')]);

it.each([[undefined], [null], [0], [''], [false], [Number.NaN]])('passes on %o as it is', async (value) => {
  const work = vi.fn();
  await (await schedule(work))(value, { value });
  expect(work.mock.calls).toEqual([[value, { value }]]);
});

it('moves the port to the thread', async () => {
  const { port1, port2 } = new MessageChannel();
  const call = await schedule((port) => (port as MessagePort).postMessage('hello'));
  const answer = once(port1, 'message');
  await call(moved(port2));
  expect(await answer).toEqual(['hello']);
  port1.close();
});

it('rejects with the error that the method throws, and the next call works', async () => {
  const call = await schedule((port) => {
    if (port === 'bad') throw new TypeError('no such role');
  });
  const error = { name: 'TypeError', message: 'no such role' };
  await expect(call('bad')).rejects.toMatchObject(error);
  await expect(call('bad').then(() => 'done')).rejects.toMatchObject(error);
  await expect(call('good')).resolves.toBeUndefined();
});

it('rejects if an argument cannot be cloned', async () => {
  const call = await schedule(() => undefined);
  await expect(call(() => undefined)).rejects.toThrow('could not be cloned');
});

it('refuses a second control module, and keeps the first', async () => {
  const { control } = spawn();
  const first = vi.fn();
  const exposeAnother = await expose({ schedule: first });
  expect(() => exposeAnother({ schedule: () => undefined })).toThrow('more than once');
  await (await control).schedule(1, pack(2), false);
  expect(first).toHaveBeenCalledOnce();
});

it('ignores the messages of users, even those that look like its own', async () => {
  const { control } = spawn();
  const work = vi.fn();
  for (const type of ['init', 'uncaughtError', 'result']) channel.port2.postMessage({ type });
  for (const data of [undefined, null, 0, 'init', { rearguard: undefined }]) channel.port2.postMessage(data);
  await expose({ schedule: work });
  for (const type of ['run', 'cancel']) channel.port1.postMessage({ type, uid: 1, method: 'schedule', args: [1] });
  await (await control).schedule('port', pack('data'), true);
  expect(work.mock.calls).toEqual([['port', pack('data'), true]]);
});

it('starts no timer and leaves no listener in the process, whether or not the thread answers', async () => {
  const before = listeners();
  const startTimer = vi.spyOn(globalThis, 'setTimeout');
  spawn();
  const call = await schedule(() => undefined);
  await call();
  expect(startTimer).not.toHaveBeenCalled();
  expect(listeners()).toEqual(before);
  startTimer.mockRestore();
});

it.each(['spawn', 'expose'])(
  'needs neither the process nor generated code nor any package but observable-fns to %s',
  (name) => {
    const text = readFileSync(new URL(`../../../dist/threads-js/${name}.js`, import.meta.url), 'utf8');
    const code = text.replace(/^\s*\/\/.*$/gm, '').replace(/^import .* from "observable-fns";$/m, '');
    expect(code).toContain('exposed');
    expect(
      code.match(/\b(process|require|import|eval|Function|setTimeout|setInterval|globalThis|global)\b/g),
    ).toBeNull();
  },
);
