import { closeSync, fstatSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { afterCrash, type Evidence, HEARTBEAT_MS, NO_EVIDENCE } from './crash-evidence.js';

/** The first line of the file is the time of the last heartbeat, and has this length. The second is the evidence. */
const HEARTBEAT_LENGTH = 16;

/** The heartbeat script. It runs in a dedicated thread, because a task may block the main thread. */
const HEARTBEAT_SCRIPT = `import { openSync, writeSync } from 'node:fs';
import { workerData } from 'node:worker_threads';
const file = openSync(workerData, 'r+');
setInterval(() => writeSync(file, String(process.hrtime.bigint() / 1000000n).padStart(${HEARTBEAT_LENGTH}), 0), ${HEARTBEAT_MS});`;

/** The heartbeat clock, in ms. */
export const heartbeatTime = (): number => Number(process.hrtime.bigint() / 1_000_000n);

/**
 * A marker file that exists next to the journal during a run. If it exists at startup, the previous run crashed. It is
 * written in place and never synced, and its errors are ignored: without it, a job only takes more runs.
 */
export class CrashFile {
  readonly path: string;
  /** The state saved by the previous run, or undefined if that run exited cleanly. */
  readonly found: Evidence | undefined;
  private readonly journal: number;
  private file: number | undefined;
  private heartbeat: Worker | undefined;

  /** `journal` distinguishes this journal from an earlier one at the same path. */
  constructor(real: string, journal: number) {
    this.path = `${real}.running`;
    this.journal = journal;
    try {
      const text = readFileSync(this.path, 'utf8');
      this.found = NO_EVIDENCE;
      const [beat, line = ''] = text.split('\n');
      const last = JSON.parse(line) as Evidence & { readonly journal: number };
      this.found = last.journal === journal ? afterCrash(last, Number(beat)) : undefined;
    } catch {}
    try {
      // Create a new file, so that a run that has lost its lock cannot write to it.
      rmSync(this.path, { force: true });
      this.file = openSync(this.path, 'wx', 0o600);
      writeSync(this.file, `${'0'.padStart(HEARTBEAT_LENGTH)}\n`);
    } catch {}
    this.write(this.found ?? NO_EVIDENCE);
  }

  write(evidence: Evidence): void {
    if (this.file === undefined) return;
    try {
      writeSync(this.file, `${JSON.stringify({ ...evidence, journal: this.journal })}\n`, HEARTBEAT_LENGTH + 1);
    } catch {}
  }

  startHeartbeat(): void {
    try {
      const code = new URL(`data:text/javascript,${encodeURIComponent(HEARTBEAT_SCRIPT)}`);
      this.heartbeat = new Worker(code, { workerData: this.path, execArgv: [], env: {} }).on('error', () => undefined);
      this.heartbeat.unref();
    } catch {}
  }

  stopHeartbeat(): void {
    void this.heartbeat?.terminate();
    this.heartbeat = undefined;
  }

  remove(): void {
    this.stopHeartbeat();
    const { file } = this;
    if (file === undefined) return;
    this.file = undefined;
    try {
      const isOurs = fstatSync(file).nlink > 0;
      closeSync(file);
      if (isOurs) rmSync(this.path);
    } catch {}
  }
}
