import type { Msg, MsgHdrs, NatsConnection } from '@nats-io/transport-node';
import type { Reply, StreamFault } from '../../../base/contract/broker.js';
import type { Session } from './session.js';
import { faultOfThrown, NO_ANSWER, NO_JETSTREAM, NO_RESPONDERS } from './stream-faults.js';

/** Time is counted in ticks, so that an event loop that was blocked does not blame the server. */
const TICK_MS = 250;
/** Counts from when the server is known to have the request. On a slow line, another try would only wait behind it. */
const TIMEOUT_MS = 1_250;
/** The line may also be slow behind that server, so the limit grows with the time that answers take, up to this much. */
const MAX_ANSWER_MS = 15_000;
/** A slow answer counts for less with each quicker one. */
const FADING = 0.75;
/** A server that has confirmed no write for so long may be cut off from its cluster. It still answers pings and reads, and refuses writes. */
const STUCK_MS = 2_500;

interface Pending {
  readonly subject: string;
  readonly resolve: (answer: Msg) => void;
  readonly reject: (fault: StreamFault) => void;
  leftMs: number;
}

const isWrite = ({ subject }: Pending): boolean => !subject.startsWith('$JS.API.');
const isError = ({ data }: Msg): boolean => Buffer.from(data).includes('"error":');

/**
 * Carries the requests of the JetStream client. Those of the connection itself have a fixed time limit, whose timer
 * nobody can stop. These wait for a slow line, fail as soon as the connection is lost, and can be given up.
 */
export class JetStreamRequests {
  /** The connection as the JetStream client gets it. */
  readonly connection: NatsConnection;
  /** How long answers have taken lately. */
  answerMs = 0;
  private readonly session: Session;
  private readonly inbox: string;
  private readonly pending = new Map<number, Pending>();
  private lastId = 0;
  /** The last request that a ping has followed, and the last one whose ping has come back. */
  private pingedId = 0;
  private arrivedId = 0;
  private ticks = 0;
  private hasSucceeded = false;
  private failingSince: number | undefined;
  private readonly stuck: (() => void) | undefined;
  private timer: NodeJS.Timeout | undefined;

  /** @param stuck - called when another server should be tried */
  constructor(nc: NatsConnection, session: Session, stuck?: () => void) {
    this.stuck = stuck;
    this.connection = Object.assign(Object.create(nc), {
      request: (subject: string, data: Uint8Array, options?: { headers?: MsgHdrs }) =>
        new Promise<Msg>((resolve, reject) =>
          this.send({ subject, resolve, reject, leftMs: 0 }, data, options?.headers),
        ),
      publish: session.publish.bind(session),
      // These would leave a listener on the connection for each consumer. The broker stops its readers itself.
      addCloseListener: () => undefined,
      removeCloseListener: () => undefined,
    });
    this.session = session;
    this.inbox = `${session.inbox()}.`;
    const advice = 'set inboxPrefix of the connection to a prefix that this user may subscribe to';
    session.subscribe(`${this.inbox}*`, (message) => this.receive(message), advice);
  }

  /** Replies with the outcome of a call of the JetStream client, unless the session has ended by then. */
  ask<V>(call: Promise<V>, reply: Reply<V>): void {
    const answer: Reply<V> = (...outcome) => {
      this.hasSucceeded ||= !outcome[0];
      if (this.session.state !== 'closed') reply(...outcome);
    };
    call
      .then(
        (value) => answer(undefined, value),
        (thrown) => answer(faultOfThrown(thrown, this.hasSucceeded)),
      )
      .catch(this.session.fail);
  }

  /** Fails the oldest request to a subject. Returns whether there was one. */
  refuse(subject: string, message: string): boolean {
    const found = [...this.pending].find(([, request]) => request.subject === subject);
    if (found) this.take(found[0])?.reject({ kind: 'refused', message });
    return found !== undefined;
  }

  failAll(fault: StreamFault): void {
    this.failingSince = undefined;
    for (const id of [...this.pending.keys()]) this.take(id)?.reject(fault);
  }

  /** Gives up all requests without a reply. */
  clear(): void {
    this.pending.clear();
    clearInterval(this.timer);
    this.timer = undefined;
  }

  private send(request: Pending, data: Uint8Array, headers: MsgHdrs | undefined): void {
    const { state } = this.session;
    if (state === 'closed') return;
    if (state === 'connected') request.leftMs = TIMEOUT_MS + 2 * this.answerMs;
    this.pending.set(++this.lastId, request);
    this.timer ??= setInterval(() => this.tick(), TICK_MS);
    const reply = `${this.inbox}${this.lastId}-${this.ticks}`;
    // The client gives each message headers. The server would store empty ones too, and each reader would parse them.
    this.session.publish(request.subject, data, headers?.keys().length ? { reply, headers } : { reply });
  }

  private receive(message: Msg): void {
    const [id, sentAt] = message.subject.slice(this.inbox.length).split('-');
    // An answer that comes too late counts, too.
    const tookMs = (this.ticks - Number(sentAt)) * TICK_MS || 0;
    this.answerMs = Math.min(MAX_ANSWER_MS, Math.max(tookMs, FADING * this.answerMs));
    const request = this.take(Number(id));
    if (request && message.data.length === 0) this.noteUnanswered(request, 0);
    else if (request && this.failingSince !== undefined && isWrite(request) && !isError(message))
      this.failingSince = undefined;
    if (message.data.length > 0) request?.resolve(message);
    else request?.reject(this.session.hasLostJetStream ? NO_JETSTREAM : NO_RESPONDERS);
  }

  private tick(): void {
    if (this.pending.size === 0) return this.clear();
    this.ticks++;
    this.ping();
    for (const [id, request] of [...this.pending]) {
      if (id > this.arrivedId && request.leftMs > 0) continue;
      request.leftMs -= TICK_MS;
      if (request.leftMs >= 0) continue;
      this.noteUnanswered(request, TIMEOUT_MS);
      this.take(id)?.reject(NO_ANSWER);
    }
  }

  private noteUnanswered(request: Pending, waitedMs: number): void {
    if (!isWrite(request) || this.session.state !== 'connected') return;
    const now = performance.now();
    this.failingSince ??= now - waitedMs;
    if (now - this.failingSince < STUCK_MS + 2 * this.answerMs) return;
    this.failingSince = undefined;
    this.stuck?.();
  }

  private ping(): void {
    const { lastId, session } = this;
    if (lastId === this.pingedId || session.state !== 'connected') return;
    this.pingedId = lastId;
    void session.roundTrip().then(() => {
      this.arrivedId = lastId;
    });
  }

  private take(id: number): Pending | undefined {
    const request = this.pending.get(id);
    this.pending.delete(id);
    return request;
  }
}
