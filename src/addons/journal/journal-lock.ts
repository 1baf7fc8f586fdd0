import { randomUUID } from 'node:crypto';
import {
  linkSync,
  readFileSync,
  readlinkSync,
  renameSync,
  statSync,
  unlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import { JournalError } from './journal-error.js';

/** The process that holds a lock. */
interface Owner {
  readonly pid: number;
  /** When the process began, in ticks of the system. Ids of processes are used again. Empty if the system does not tell. */
  readonly began: string;
  readonly host: string;
  /** Where its id means this process; see `idSpace`. */
  readonly ids: string;
}

/** A process on another machine or in another container cannot be asked. It gives a sign of life this often. */
const SIGN_MS = 5_000;
/** It is taken for dead after this time without one. */
const SILENCE_MS = 30_000;

/**
 * Locks a journal for this process: makes the file `<real>.lock`. The lock of a dead process is taken over.
 *
 * @param path - the journal as the user calls it
 * @param real - where it is
 * @returns what releases the lock
 * @throws JournalError: another process uses the journal, or the folder cannot be written to
 */
export function lockJournal(path: string, real: string): () => void {
  const lock = `${real}.lock`;
  // The file gets its name only when it is complete, so nobody ever reads half of one.
  const own = `${lock}.${randomUUID()}`;
  const me = JSON.stringify({
    pid: process.pid,
    began: beganAt(process.pid),
    host: hostname(),
    ids: idSpace(),
  } satisfies Owner);
  try {
    writeFileSync(own, me);
  } catch (error) {
    const message = `the journal ${path} cannot be locked, because its folder cannot be written to`;
    throw new JournalError(path, `${message}: ${(error as Error).message}`, { cause: error });
  }
  try {
    while (!tryLink(own, lock)) takeFromTheDead(path, lock, own);
  } finally {
    unlinkSync(own);
  }
  const signs = setInterval(() => {
    const now = new Date();
    // Somebody may have deleted the file by hand.
    ignoreMissing(() => utimesSync(lock, now, now));
  }, SIGN_MS).unref();
  return () => {
    clearInterval(signs);
    ignoreMissing(() => unlinkSync(lock));
  };
}

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** Removes the lock of a dead process. @throws JournalError: its process is alive */
function takeFromTheDead(path: string, lock: string, own: string): void {
  const found = ignoreMissing(() => readFileSync(lock, 'utf8'));
  if (found === undefined) return;
  refuseIfAlive(path, lock, found, own);
  const removed = `${own}.removed`;
  // Of several processes that find the same dead lock, one can rename it.
  if (ignoreMissing(() => renameSync(lock, removed) ?? true) === undefined) return;
  const isNew = readFileSync(removed, 'utf8') !== found;
  // Another process was faster, and this is its new lock: give it back.
  if (isNew) tryLink(removed, lock);
  unlinkSync(removed);
}

function refuseIfAlive(path: string, lock: string, found: string, own: string): void {
  let owner: Partial<Owner> = {};
  try {
    owner = JSON.parse(found) as Owner;
  } catch {
    // Not written by us.
  }
  const { pid = 0, began, host = '', ids } = owner;
  // Two containers may have the same host name, and then the same ids for different processes.
  const isNear = host === hostname() && ids === idSpace();
  const who = pid === process.pid && isNear ? 'this process' : `process ${pid} on ${host}`;
  const refusal = `the journal ${path} is in use by ${who}: only one run at a time may write it`;
  if (isNear) {
    if (isAlive(pid) && beganAt(pid) === began) throw new JournalError(path, refusal);
    return;
  }
  // Both times are those of the file system, because the clocks of two machines differ.
  const silentMs = ignoreMissing(() => statSync(own).mtimeMs - statSync(lock).mtimeMs) ?? 0;
  if (silentMs > SILENCE_MS) return;
  throw new JournalError(
    path,
    `${refusal}. If it is dead, try again in ${Math.ceil((SILENCE_MS - silentMs) / 1000)} s, or delete ${lock}`,
  );
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/**
 * Returns what the processes have in common that know each other by the same ids: on Linux the start of the machine and the
 * namespace of the container. Empty elsewhere, where the host name tells.
 */
function idSpace(): string {
  try {
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${readlinkSync('/proc/self/ns/pid')}`;
  } catch {
    return '';
  }
}

/** Returns when a living process began, on Linux. Elsewhere a process that has the id of a dead one is taken for it. */
function beganAt(pid: number): string {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The second field is the name of the program in brackets, which may contain spaces.
    const [state, ...fields] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    // A dead process keeps its id until its parent has asked for its exit code.
    return state === 'Z' || state === 'X' ? 'dead' : (fields[18] ?? '');
  } catch {
    return '';
  }
}

/** Runs a call of `node:fs`. Returns undefined if the file does not exist. */
function ignoreMissing<V>(call: () => V): V | undefined {
  try {
    return call();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
