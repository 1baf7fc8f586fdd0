import type { Msg, MsgHdrs } from '@nats-io/transport-node';
import type { Reply, StreamFault } from '../../../base/contract/broker.js';
import type { Session } from './session.js';
import { type ApiError, faultOf, NO_ANSWER, NO_JETSTREAM, NO_RESPONDERS } from './stream-faults.js';

/** Time is counted in ticks, so that an event loop that was blocked does not blame the server. */
const TICK_MS = 250;
/** Counts from when the server is known to have the request. On a slow line, another try would only wait behind it. */
const TIMEOUT_MS = 1_250;
/** The line may also be slow behind that server, so the limit grows with the time that answers take, up to this much. */
const MAX_ANSWER_MS = 15_000;
/** A slow answer counts for less with each quicker one. */
const FADING = 0.75;

interface Pending {
  readonly subject: string;
  readonly reply: Reply<never>;
  leftMs: number;
}

/** Requests to JetStream. Unlike those of the client they can be given up, and they fail as soon as the connection is lost. */
export class JetStreamRequests {
  private readonly session: Session;
  private readonly inbox: string;
  private readonly pending = new Map<number, Pending>();
  private lastId = 0;
  /** The last request that a ping has followed, and the last one whose ping has come back. */
  private pingedId = 0;
  private arrivedId = 0;
  private ticks = 0;
  private answerMs = 0;
  private hasSucceeded = false;
  private timer: NodeJS.Timeout | undefined;

  constructor(session: Session) {
    this.session = session;
    this.inbox = `${session.inbox()}.`;
    const advice = 'set inboxPrefix of the connection to a prefix that this user may subscribe to';
    session.subscribe(`${this.inbox}*`, (message) => this.receive(message), advice);
  }

  /** Calls a method of the JetStream API. */
  call<V>(method: string, body: object | undefined, reply: Reply<V>): void {
    this.send(`$JS.API.${method}`, body ? JSON.stringify(body) : '', undefined, reply);
  }

  send<V>(subject: string, data: Uint8Array | string, headers: MsgHdrs | undefined, reply: Reply<V>): void {
    const { state } = this.session;
    if (state === 'closed') return;
    const id = ++this.lastId;
    const leftMs = state === 'connected' ? TIMEOUT_MS + 2 * this.answerMs : 0;
    this.pending.set(id, { subject, reply, leftMs });
    this.timer ??= setInterval(() => this.tick(), TICK_MS);
    const inbox = `${this.inbox}${id}-${this.ticks}`;
    this.session.publish(subject, data, headers ? { reply: inbox, headers } : { reply: inbox });
  }

  /** Fails the oldest request to a subject. Returns whether there was one. */
  refuse(subject: string, message: string): boolean {
    const found = [...this.pending].find(([, request]) => request.subject === subject);
    if (found) this.take(found[0])?.({ kind: 'refused', message });
    return found !== undefined;
  }

  failAll(fault: StreamFault): void {
    for (const id of [...this.pending.keys()]) this.take(id)?.(fault);
  }

  /** Gives up all requests without a reply. */
  clear(): void {
    this.pending.clear();
    clearInterval(this.timer);
    this.timer = undefined;
  }

  private receive(message: Msg): void {
    const [id, sentAt] = message.subject.slice(this.inbox.length).split('-');
    // An answer that comes too late counts, too.
    const tookMs = (this.ticks - Number(sentAt)) * TICK_MS || 0;
    this.answerMs = Math.min(MAX_ANSWER_MS, Math.max(tookMs, FADING * this.answerMs));
    const reply = this.take(Number(id));
    if (!reply) return;
    if (message.data.length === 0) return reply(this.session.hasLostJetStream ? NO_JETSTREAM : NO_RESPONDERS);
    const answer = message.json<{ error?: ApiError }>();
    if (answer.error) return reply(faultOf(answer.error, this.hasSucceeded));
    this.hasSucceeded = true;
    reply(undefined, answer as never);
  }

  private tick(): void {
    if (this.pending.size === 0) return this.clear();
    this.ticks++;
    this.ping();
    for (const [id, request] of [...this.pending]) {
      if (id > this.arrivedId && request.leftMs > 0) continue;
      request.leftMs -= TICK_MS;
      if (request.leftMs < 0) this.take(id)?.(NO_ANSWER);
    }
  }

  private ping(): void {
    const { lastId, session } = this;
    if (lastId === this.pingedId || session.state !== 'connected') return;
    this.pingedId = lastId;
    void session.roundTrip().then(() => {
      this.arrivedId = lastId;
    });
  }

  private take(id: number): Reply<never> | undefined {
    const request = this.pending.get(id);
    this.pending.delete(id);
    return request?.reply;
  }
}
