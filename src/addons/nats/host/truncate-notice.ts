import type { HostNotice } from '../protocol/messages.js';
import { writeNotice } from '../protocol/packet.js';

/** Each try keeps at most this share of the one before. */
const SHRINK = 0.9;

/** Writes a notice, cut to `maxBytes`. A notice is one message, and a message that is too large ends the connection. */
export function truncateNotice(notice: HostNotice, maxBytes: number): Uint8Array {
  let bytes = writeNotice(notice);
  for (let share = 1; bytes.length > maxBytes && share > Number.EPSILON; ) {
    share *= Math.min(SHRINK, maxBytes / bytes.length);
    bytes = writeNotice(shortened(notice, share));
  }
  return bytes;
}

/** Keeps a share of what has no bound. */
function shortened(notice: HostNotice, share: number): HostNotice {
  switch (notice.type) {
    case 'log':
      return { ...notice, line: { ...notice.line, text: cut(notice.line.text, share) } };
    case 'failed':
      return { ...notice, reason: cut(notice.reason, share) };
    case 'heartbeat': {
      const { workers } = notice.details;
      return { ...notice, details: { ...notice.details, workers: workers.slice(0, workers.length * share) } };
    }
    default:
      return notice;
  }
}

function cut(text: string, share: number): string {
  // Half of a surrogate pair is no character.
  const kept = text.slice(0, text.length * share).replace(/[\ud800-\udbff]$/, '');
  return `${kept}… [cut: too long for max_payload]`;
}
