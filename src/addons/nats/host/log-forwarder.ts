import type { LogLine } from '../../../base/contract/log-line.js';
import type { LogMessage } from '../protocol/messages.js';

/** So much is sent between two signs of life. Further lines are dropped. */
const BUDGET = 2 ** 20;
/** What a line costs beside its text. */
const OVERHEAD = 128;

/** Sends the lines of workers to one controller, within a budget, and says how many it has dropped. */
export class LogForwarder {
  private readonly host: string;
  private readonly send: (message: LogMessage) => void;
  private spent = 0;
  private dropped: { readonly first: LogLine; count: number } | undefined;

  constructor(host: string, send: (message: LogMessage) => void) {
    this.host = host;
    this.send = send;
  }

  forward(line: LogLine, attempt: number): void {
    this.spent += OVERHEAD + line.text.length;
    if (this.spent <= BUDGET) return this.send({ type: 'log', line: { ...line, host: this.host }, attempt });
    this.dropped ??= { first: line, count: 0 };
    this.dropped.count++;
  }

  /** Begins a new budget, less the bytes that still wait to be sent. */
  renew(backlog: number): void {
    if (backlog < BUDGET) this.tellDropped();
    this.spent = backlog;
  }

  tellDropped(): void {
    if (!this.dropped) return;
    const { first, count } = this.dropped;
    const text = `rearguard: the workers print too fast; lines that were not sent: ${count}`;
    this.dropped = undefined;
    this.send({
      type: 'log',
      line: { ...first, host: this.host, taskId: undefined, stream: 'stderr', text },
      attempt: 0,
    });
  }
}
