import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { Restored } from '../../../base/contract/source.js';
import type { CheckedRun } from '../options/check-nats-options.js';
import { tryReadMessage } from '../protocol/message-codec.js';
import {
  type Answer,
  type Fingerprint,
  itemAt,
  type Joined,
  type TaskName,
  type UpMessage,
} from '../protocol/messages.js';
import { type Packet, Reassembler } from '../protocol/packet.js';
import { parseSessionId } from '../protocol/subjects.js';
import type { HostSilence } from './host-silence.js';
import { InheritedAnswers } from './inherited-answers.js';
import type { ResumingSource, Resumption } from './resuming-source.js';
import type { Bequest, RunJournal } from './run-journal.js';
import type { RunLedger } from './run-ledger.js';

/** However long a host has been silent, it gets so long to answer the invitation. */
const ANSWER_MS = 500;

/**
 * Finds out what became of the tasks of earlier controllers, before this one hands out any: it reads what is stored,
 * and waits until each of their hosts has said what it still runs, or is taken for dead.
 */
export class Takeover implements Resumption, Bequest {
  readonly ledger: RunLedger;
  readonly children: ArrayQueue<string> = new ArrayQueue();
  /** With the id of the host that runs each. */
  readonly running: Map<TaskName, string> = new Map();
  /** Those of the run, before any host has joined this controller. */
  readonly versions: Set<string>;
  pulled: number;
  enqueued = 0;
  private readonly options: CheckedRun;
  private readonly journal: RunJournal;
  private readonly source: ResumingSource;
  private readonly timeOfDay: () => number;
  private readonly done: () => void;
  private readonly answers: InheritedAnswers;
  private readonly reassembler = new Reassembler();
  private readonly awaited: Set<string>;
  private waitedMs = 0;
  private isRead = false;
  private isDone = false;

  /** @param done - called before the first task is passed on */
  constructor(
    options: CheckedRun,
    journal: RunJournal,
    source: ResumingSource,
    timeOfDay: () => number,
    done: () => void,
  ) {
    const { ledger, pins } = journal;
    this.options = options;
    this.journal = journal;
    this.source = source;
    this.timeOfDay = timeOfDay;
    this.done = done;
    this.ledger = ledger;
    this.pulled = ledger.input.count;
    this.versions = new Set(ledger.versions);
    this.awaited = new Set(ledger.hosts);
    const born = (names: Iterable<TaskName>): void => {
      for (const name of names) {
        if (typeof name !== 'string') continue;
        this.children.push(name);
        this.enqueued++;
      }
    };
    born(ledger.notes.keys());
    this.answers = new InheritedAnswers(ledger, pins, born);
  }

  /** Position of the oldest packet that is still needed. */
  get oldest(): number {
    return this.isDone ? Number.POSITIVE_INFINITY : this.reassembler.oldest;
  }

  claim(name: TaskName, value: unknown): Restored | undefined {
    return this.journal.expect(name, this.answers.claim(name, value, this.options, this.timeOfDay()));
  }

  /** Takes a packet that was meant for an earlier controller. */
  receive(packet: Packet, position: number): void {
    if (this.isDone) return;
    this.reassembler.add(packet, position, (bytes, first) => {
      const message = tryReadMessage<UpMessage>(bytes);
      this.journal.pins.moveTo(first);
      if (message?.type === 'left') this.awaited.delete(parseSessionId(packet.session).hostId);
      else if (message && 'about' in message && message.about) {
        this.expect(message.about.input);
        this.answers.add(message, message.about, () => true);
      }
    });
  }

  /** Takes the answer to a task that was running when this controller came. */
  answered(answer: Answer): void {
    const { about } = answer;
    if (!about) return;
    if (answer.type !== 'released') return this.answers.add(answer, about, (name) => this.running.has(name));
    for (let at = 0; at < about.count; at++) this.running.delete(itemAt(about.names, at));
    this.advance();
  }

  /** All that was stored before this controller came is read. */
  caughtUp(): void {
    this.isRead = true;
    this.advance();
  }

  joined(hostId: string, { inherited, inputs }: Joined): void {
    this.awaited.delete(hostId);
    for (const input of this.isDone ? [] : inputs) this.expect(input);
    for (const name of this.isDone ? [] : inherited) this.running.set(name, hostId);
    this.advance();
  }

  hostGone(hostId: string): void {
    this.awaited.delete(hostId);
    for (const [name, host] of this.running) if (host === hostId) this.running.delete(name);
    this.advance();
  }

  /** Counts time in which hosts could have answered, on top of their `silence` before this controller led. */
  waited(ms: number, silence: HostSilence, isAlive: (hostId: string) => boolean): void {
    const { key, shared, ackWait, hostTimeout } = this.options;
    this.waitedMs += ms;
    if (this.isDone || this.waitedMs < ANSWER_MS) return;
    // A host that is taken for dead too soon repeats work. It also breaks the rule of a key or a shared limit.
    const leftMs = ((key ?? shared) ? ackWait : Math.min(ackWait, hostTimeout)) - this.waitedMs;
    for (const hostId of this.ledger.hosts) {
      if (isAlive(hostId) || silence.msOf(hostId) < leftMs) continue;
      this.awaited.delete(hostId);
      this.ledger.hosts.delete(hostId);
    }
    this.advance();
  }

  /** Tasks may have been handed out after the last checkpoint. A longer fingerprint covers the shorter ones. */
  private expect(input: Fingerprint | undefined): void {
    if (!input || input.count <= this.pulled) return;
    this.ledger.input = input;
    this.pulled = input.count;
  }

  private advance(): void {
    if (this.isDone) return this.source.pump();
    // Any task may have the key of one that runs, or need its share of a limit.
    if (!this.isRead || this.awaited.size > 0 || ((this.options.key ?? this.options.shared) && this.running.size > 0))
      return;
    this.isDone = true;
    this.done();
    this.source.start(this.ledger, this);
  }
}
