import { Buffer } from 'node:buffer';
import { bufferOf, encode } from './codec.js';
import { tryReadMessage } from './message-codec.js';

/** The first byte of every packet. It changes with the protocol, so that other versions do not misread each other. */
const VERSION = 5;

/**
 * - `notice`: one value, outside any session.
 * - `messages`: whole messages, each after its length.
 * - `piece`: a part of one large message.
 */
const KINDS = ['notice', 'messages', 'piece'] as const;

/** One message of the broker. */
export interface Packet {
  readonly kind: (typeof KINDS)[number];
  readonly session: string;
  /** Position among the packets of the sender in this session, from 0. */
  readonly sequence: number;
  /** Position of a piece, from 0. */
  readonly index: number;
  /** Number of pieces. */
  readonly count: number;
  readonly body: Uint8Array;
}

const [KIND, SEQUENCE, INDEX, COUNT, SESSION_LENGTH, SESSION] = [1, 2, 10, 14, 18, 19];
export const LENGTH_BYTES = 4;
export const MAX_HEADER_BYTES: number = SESSION + 255;

export function writePacket(
  { kind, session = '', sequence = 0, index = 0, count = 0 }: Partial<Packet> & Pick<Packet, 'kind'>,
  parts: readonly Uint8Array[] = [],
): Uint8Array {
  const prefix = kind === 'messages' ? LENGTH_BYTES : 0;
  let at = SESSION + session.length;
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, part) => sum + prefix + part.length, at));
  bytes[0] = VERSION;
  bytes[KIND] = KINDS.indexOf(kind);
  bytes.writeDoubleLE(sequence, SEQUENCE);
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
    index: bytes.readUInt32LE(INDEX),
    count: bytes.readUInt32LE(COUNT),
    body: bytes.subarray(end),
  };
}

export const writeNotice = <N>(notice: N): Uint8Array => writePacket({ kind: 'notice' }, [encode(notice)]);

/** Returns a listener for a subject on which notices come. */
export function packetListener<N>(noticed: (notice: N) => void, unreadable?: () => void): (bytes: Uint8Array) => void {
  return (bytes) => {
    const packet = readPacket(bytes);
    const notice = packet?.kind === 'notice' && tryReadMessage<N>(packet.body);
    if (notice) noticed(notice);
    else unreadable?.();
  };
}

/** Cuts a message into pieces of at most `size` bytes. */
export const piecesOf = (bytes: Uint8Array, size: number): Uint8Array[] =>
  Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) => bytes.subarray(at * size, (at + 1) * size));

/** Takes a message, and the position of its first packet in the stream that it came from. */
export type TakeMessage = (bytes: Uint8Array, position: number) => void;

/** Turns packets into messages. Those of several sessions may be mixed. */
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
        take(bytes.subarray(start, at), position);
      }
      return;
    }
    const key = `${session} ${sequence - index}`;
    const message = this.incomplete.get(key) ?? { pieces: new Map(), position };
    if (message.pieces.set(index, body).size < count) return void this.incomplete.set(key, message);
    this.incomplete.delete(key);
    take(Buffer.concat([...message.pieces.values()]), message.position);
  }
}
