// Corrects the head of a response that a script or a small device has written, before Node's parser sees it. Even in its lenient mode,
// that parser refuses heads that Prometheus takes. Our own server stays strict, because a proxy in front of it could
// read a doubtful request in another way.
import type { Socket } from 'node:net';
import { kib } from '../../base/index.ts';

export const headBytesMax = 256 * kib;
const stepBytes = kib;

/** `head`: without its empty line. What Prometheus refuses too stays as it is. */
function corrected(head: string): string {
  const [first = '', ...lines] = head.split(/\n(?![ \t])/).map((line) => line.replaceAll(/[ \t\r\n]+/g, ' '));
  // HTTP/1.0 has no chunks, and a name with a space is that of no header.
  const isIgnored = (line: string): boolean =>
    /^[^: ]* [^:]*:/.test(line) || (first.startsWith('HTTP/1.0') && /^transfer-encoding:/i.test(line));
  // A length may be given twice.
  const kept = new Set(lines.map((line) => line.replace(/^content-length: ?(\d+) ?$/i, 'content-length:$1')));
  return `${[first, ...kept.values().filter((line) => !isIgnored(line))].join('\r\n')}\r\n\r\n`;
}

/** Applies to the next response on this socket. */
export function correctNextHead(socket: Socket): void {
  const pass = (piece: Buffer | null): boolean => Object.getPrototypeOf(socket).push.call(socket, piece);
  /** The head so far. A character stands for a byte. */
  let held = '';
  socket.push = (piece: Buffer | null): boolean => {
    if (piece === null) return pass(piece);
    // In steps, so that the body is not turned into text.
    for (let at = 0; at < piece.length;) {
      const text = piece.toString('latin1', at, at + stepBytes);
      const last = held.slice(-2);
      const end = /\n\r?\n/.exec(last + text);
      const takenCount = end ? end.index + end[0].length - last.length : text.length;
      held += text.slice(0, takenCount);
      at += takenCount;
      // The parser has the better error for these.
      const isHopeless = !'HTTP/'.startsWith(held.slice(0, 5)) || held.length > headBytesMax;
      if (!end && !isHopeless) continue;
      const head = end && !isHopeless ? corrected(held.slice(0, -end[0].length)) : held;
      // A status such as 100 Continue is followed by another head.
      const isLast = isHopeless || !/^\S+ 1/.test(head);
      held = '';
      if (isLast) socket.push = pass;
      pass(Buffer.from(head, 'latin1'));
      if (isLast) return at === piece.length || pass(piece.subarray(at));
    }
    return true;
  };
}
