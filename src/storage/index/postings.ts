// Encodes posting lists (docs/formats/index.md, "Postings"): either as gaps between single positions, or as gaps and lengths of runs,
// whichever is shorter. A list with a single position is not encoded here, because the entry of its pair contains the position.
import { type ByteReader, ByteWriter, TimbalaError } from '../../base/index.ts';
import type { Runs } from './runs.ts';

const modeSingles = 0;
const modeRuns = 1;

const scratch = new ByteWriter(1024);

/** Appends the list `positions[from..to)` to `target`. Positions must be ascending. */
export function encodePostings(positions: Uint32Array, from: number, to: number, target: ByteWriter): void {
  scratch.clear();
  scratch.u8(modeRuns);
  let end = 0;
  for (let i = from; i < to;) {
    const start = positions[i] as number;
    let length = 1;
    while (i + length < to && positions[i + length] === start + length) length++;
    scratch.uvarint(start - end);
    scratch.uvarint(length - 1);
    end = start + length;
    i += length;
    // Gives up on runs when they take clearly more than single positions usually do.
    if (scratch.length > 2 * (to - from) + 16) break;
  }
  const runsView = scratch.view();
  const singlesStart = target.length;
  target.u8(modeSingles);
  let previous = 0;
  for (let i = from; i < to; i++) {
    const position = positions[i] as number;
    target.uvarint(position - previous);
    previous = position;
  }
  if (end === (positions[to - 1] as number) + 1 && runsView.length < target.length - singlesStart) {
    target.truncate(singlesStart);
    target.bytes(runsView);
  }
}

/** Reads a list of `count` positions below `limit`, and returns it as runs. Throws DECODE_POSTINGS if it is malformed. */
export function decodePostings(reader: ByteReader, count: number, limit: number): Runs {
  const mode = reader.u8();
  if (mode > modeRuns) throw new TimbalaError('DECODE_POSTINGS', `mode ${mode} is unknown`);
  const runs: number[] = [];
  let end = 0;
  for (let read = 0; read < count;) {
    // Gaps between single positions count from the last position, gaps between runs from the one after it.
    const start = (mode === modeRuns ? end : Math.max(end - 1, 0)) + reader.uvarint();
    const length = mode === modeRuns ? reader.uvarint() + 1 : 1;
    if (start < end) throw new TimbalaError('DECODE_POSTINGS', 'positions do not ascend');
    const touching = runs.length > 0 && start === end;
    end = start + length;
    read += length;
    if (touching) runs[runs.length - 1] = end;
    else runs.push(start, end);
    if (end > limit || read > count) throw new TimbalaError('DECODE_POSTINGS', `positions beyond ${limit}`);
  }
  return Uint32Array.from(runs);
}

/** The mode, and a position of 32 bits. */
export const firstPostingBytesMax = 6;

/** Both modes begin with the first position. */
export function firstPosting(reader: ByteReader): number {
  reader.u8();
  return reader.uvarint();
}
