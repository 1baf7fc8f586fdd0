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
  /** Tells two runs of one process apart. */
  readonly run: string;
}

/** The lock of a journal, as the run has it that took it. */
export interface Lock {
  /** It was taken from a process that had fallen silent. That one may only be frozen, in the middle of a write. */
  readonly isSeized: boolean;
  /** @throws JournalError: it was deleted or taken over, so another run may have written since */
  check(): void;
  /** Releases it, unless it is lost. */
  release(): void;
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
 * @throws JournalError: another process uses the journal, or the folder cannot be written to
 */
export function lockJournal(path: string, real: string): Lock {
  const lock = `${real}.lock`;
  // The file gets its name only when it is complete, so nobody ever reads half of one.
  const run = randomUUID();
  const own = `${lock}.${run}`;
  const me = JSON.stringify({
    pid: process.pid,
    began: beganAt(process.pid),
    host: hostname(),
    ids: idSpace(),
    run,
  } satisfies Owner);
  try {
    writeFileSync(own, me);
  } catch (error) {
    const message = `the journal ${path} cannot be locked, because its folder cannot be written to`;
    throw new JournalError(path, `${message}: ${(error as Error).message}`, { cause: error });
  }
  let isSeized = false;
  try {
    while (!tryLink(own, lock)) if (takeFromTheDead(path, lock, own)) isSeized = true;
  } finally {
    unlinkSync(own);
  }
  let isLost = false;
  const isHeld = (): boolean => {
    try {
      isLost ||= ignoreMissing(() => readFileSync(lock, 'utf8')) !== me;
    } catch {
      // It says nothing about the lock if the process cannot open one more file.
    }
    return !isLost;
  };
  const signs = setInterval(() => {
    const now = new Date();
    if (isHeld()) ignoreMissing(() => utimesSync(lock, now, now));
  }, SIGN_MS).unref();
  return {
    isSeized,
    check() {
      if (isHeld()) return;
      const why = `${lock} was deleted, or another run took it over while this one was frozen`;
      throw new JournalError(path, `this run has lost the lock of the journal ${path}, and writes no more: ${why}`);
    },
    release() {
      clearInterval(signs);
      if (isHeld()) ignoreMissing(() => unlinkSync(lock));
    },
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

/** Removes the lock of a dead process. Returns true if only its silence says so. @throws JournalError: it is alive */
function takeFromTheDead(path: string, lock: string, own: string): boolean {
  const found = ignoreMissing(() => readFileSync(lock, 'utf8'));
  if (found === undefined) return false;
  const isSilent = refuseIfAlive(path, lock, found, own);
  const removed = `${own}.removed`;
  // Of several processes that find the same dead lock, one can rename it.
  if (ignoreMissing(() => renameSync(lock, removed) ?? true) === undefined) return isSilent;
  const isNew = readFileSync(removed, 'utf8') !== found;
  // Another process was faster, and this is its new lock: give it back.
  if (isNew) tryLink(removed, lock);
  unlinkSync(removed);
  return isSilent;
}

/** Returns false if the owner is surely dead, and true if it is only silent. */
function refuseIfAlive(path: string, lock: string, found: string, own: string): boolean {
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
    return false;
  }
  // Both times are those of the file system, because the clocks of two machines differ.
  const silentMs = ignoreMissing(() => statSync(own).mtimeMs - statSync(lock).mtimeMs) ?? 0;
  if (silentMs > SILENCE_MS) return true;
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
