import { Buffer } from 'node:buffer';
import { bufferOf, type Parts } from './byte-parts.js';
import { encode } from './codec.js';
import { tryReadMessage } from './message-codec.js';

/** The first byte of every packet. It changes with the protocol, so that other versions do not misread each other. */
const VERSION = 3;

/**
 * - `notice`: one value, outside any session.
 * - `messages`: whole messages, each after its length.
 * - `piece`: a part of one large message.
 * - `probe`: says how many packets were sent; the answer is `ack`, or `gap` if some are missing.
 */
const KINDS = ['notice', 'messages', 'piece', 'probe', 'ack', 'gap'] as const;

/** One message of the broker. */
export interface Packet {
  readonly kind: (typeof KINDS)[number];
  readonly session: string;
  /** Position among the packets of the sender in this session, from 0. */
  readonly sequence: number;
  /** Number of packets that the sender has received. */
  readonly ack: number;
  /** Position of a piece, from 0. In a probe and its gap: how often the prober has sent packets again. */
  readonly index: number;
  /** Number of pieces. In an ack or a gap: the bytes that its receiver may have under way. */
  readonly count: number;
  readonly body: Uint8Array;
  /** Header and body. */
  readonly bytes: Uint8Array;
}

const [KIND, SEQUENCE, ACK, INDEX, COUNT, SESSION_LENGTH, SESSION] = [1, 2, 10, 18, 22, 26, 27];
export const LENGTH_BYTES = 4;
export const MAX_HEADER_BYTES: number = SESSION + 255;

export function writePacket(
  { kind, session = '', sequence = 0, ack = 0, index = 0, count = 0 }: Partial<Packet> & Pick<Packet, 'kind'>,
  parts: readonly Uint8Array[] = [],
): Uint8Array {
  const prefix = kind === 'messages' ? LENGTH_BYTES : 0;
  let at = SESSION + session.length;
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, part) => sum + prefix + part.length, at));
  bytes[0] = VERSION;
  bytes[KIND] = KINDS.indexOf(kind);
  bytes.writeDoubleLE(sequence, SEQUENCE);
  bytes.writeDoubleLE(ack, ACK);
  bytes.writeUInt32LE(index, INDEX);
  bytes.writeUInt32LE(count, COUNT);
  bytes[SESSION_LENGTH] = session.length;
  bytes.write(session, SESSION, 'latin1');
  for (const part of parts) {
    if (prefix > 0) bytes.writeUInt32LE(part.length, at);
    bytes.set(part, at + prefix);
    at += prefix + part.length;
  }
  return bytes;
}

/** Returns undefined for bytes that are no packet of this version. */
export function readPacket(message: Uint8Array): Packet | undefined {
  const kind = KINDS[message[KIND] as number];
  if (message.length < SESSION || message[0] !== VERSION || !kind) return undefined;
  const bytes = bufferOf(message);
  const end = SESSION + (bytes[SESSION_LENGTH] as number);
  return {
    kind,
    session: bytes.toString('latin1', SESSION, end),
    sequence: bytes.readDoubleLE(SEQUENCE),
    ack: bytes.readDoubleLE(ACK),
    index: bytes.readUInt32LE(INDEX),
    count: bytes.readUInt32LE(COUNT),
    body: bytes.subarray(end),
    bytes,
  };
}

export const writeNotice = <N>(notice: N): Uint8Array => writePacket({ kind: 'notice' }, [encode(notice)]);

/** Returns a listener for a subject, which sorts what arrives into notices and packets of sessions. */
export function packetListener<N>(
  noticed: (notice: N) => void,
  received?: (packet: Packet) => void,
  unreadable?: () => void,
): (bytes: Uint8Array) => void {
  return (bytes) => {
    const packet = readPacket(bytes);
    if (!packet) return unreadable?.();
    if (packet.kind !== 'notice') return received?.(packet);
    const notice = tryReadMessage<N>([packet.body]);
    if (notice) noticed(notice);
    else unreadable?.();
  };
}

/** Takes a message, and the position of its first packet in the stream that it came from. */
export type TakeMessage = (parts: Parts, position: number) => void;

/** Turns packets into messages. Pieces may come in any order. */
export class Reassembler {
  private readonly incomplete = new Map<string, { readonly pieces: Map<number, Uint8Array>; position: number }>();

  /** Position of the oldest piece whose message is incomplete. */
  get oldest(): number {
    return Math.min(...Array.from(this.incomplete.values(), ({ position }) => position));
  }

  add({ kind, session, sequence, index, count, body }: Packet, position: number, take: TakeMessage): void {
    if (kind === 'messages') {
      const bytes = bufferOf(body);
      for (let at = 0; at < bytes.length; ) {
        const start = at + LENGTH_BYTES;
        at = start + bytes.readUInt32LE(at);
        take([bytes.subarray(start, at)], position);
      }
      return;
    }
    const key = `${session} ${sequence - index}`;
    const message = this.incomplete.get(key) ?? { pieces: new Map(), position };
    message.position = Math.min(message.position, position);
    if (message.pieces.set(index, body).size < count) return void this.incomplete.set(key, message);
    this.incomplete.delete(key);
    take(
      Array.from({ length: count }, (_, at) => message.pieces.get(at) as Uint8Array),
      message.position,
    );
  }
}
