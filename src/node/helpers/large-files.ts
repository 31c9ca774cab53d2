// Reads and writes large files through a helper, piece by piece. A message is copied several times on both sides, so whole objects would
// take far more memory than the plan has for helpers.
import { mib } from '../../base/index.ts';
import type { ObjectRange } from '../../ports/index.ts';
import type { BlockingCaller } from './blocking-calls.ts';

const pieceBytes = mib / 2;

/** Creates the file, which is synced when this resolves. `patienceMs` applies to each piece. */
export async function writeSynced(call: BlockingCaller, patienceMs: number, path: string, bytes: Uint8Array) {
  for (let offset = 0; offset === 0 || offset < bytes.length; offset += pieceBytes) {
    const end = offset + pieceBytes;
    await call(patienceMs, 'writePiece', path, bytes.subarray(offset, end), offset, end >= bytes.length);
  }
}

/** The result has a buffer of its own, and ends where the file does. Undefined if the path is not a file. */
export async function readRange(
  call: BlockingCaller,
  patienceFor: (sizeBytes: number) => number,
  path: string,
  range: ObjectRange = { offset: 0, sizeBytes: Infinity },
  stepBytes = pieceBytes,
): Promise<Uint8Array | undefined> {
  const readFrom = (at: number) => {
    const sizeBytes = Math.min(stepBytes, range.sizeBytes - at);
    return call(patienceFor(sizeBytes), 'readPiece', path, { offset: range.offset + at, sizeBytes });
  };
  const first = await readFrom(0);
  if (!first) return undefined;
  const whole = new Uint8Array(Math.max(0, Math.min(range.sizeBytes, first.fileBytes - range.offset)));
  for (let at = 0; at < whole.length; at += stepBytes) {
    const piece = at === 0 ? first : await readFrom(at);
    // The file was replaced between two pieces. A single piece can't be torn, however often that happens.
    if (piece?.version !== first.version) return readRange(call, patienceFor, path, range, Infinity);
    whole.set(piece.bytes, at);
    if (piece.bytes.length < Math.min(stepBytes, whole.length - at)) return whole.slice(0, at + piece.bytes.length);
  }
  return whole;
}
