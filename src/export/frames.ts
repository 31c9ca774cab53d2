// The form in which /api/v1/export answers `timbala export`. Each frame is a line of JSON with a note, and then a part of the text. The
// command keeps only whole frames, so after an interruption the last note tells exactly where it has to go on.

/** The command names it in the header Accept. */
export const exportFramesType = 'application/x-timbala-export';

/** What a node says about a part of the text. */
export interface ExportNote {
  /** With this parameter, any node sends the text that follows. Undefined: none follows. */
  readonly cursor: string | undefined;
  /** The finished fraction of the export, from 0 to 1. */
  readonly fraction: number;
  readonly samplesCount: number;
  /** The histograms that were left out. */
  readonly histogramsCount: number;
  /** Why samples may be missing. */
  readonly warnings: readonly string[];
}

interface FrameHead extends ExportNote {
  readonly textBytes: number;
}

export interface ExportFrame {
  readonly note: ExportNote;
  readonly text: readonly Uint8Array[];
}

const newline = 0x0a;

export const frameHead = (note: ExportNote, textBytes: number): Uint8Array =>
  Buffer.from(`${JSON.stringify({ ...note, textBytes } satisfies FrameHead)}\n`);

/** Leaves out a last frame that is not whole. */
export async function* readExportFrames(body: AsyncIterable<Uint8Array>): AsyncGenerator<ExportFrame, void> {
  let head: FrameHead | undefined;
  let pieces: Uint8Array[] = [];
  let lackingBytes = 0;
  for await (let rest of body) {
    while (rest.length > 0) {
      const count = head ? Math.min(lackingBytes, rest.length) : rest.indexOf(newline) + 1 || rest.length;
      pieces.push(rest.subarray(0, count));
      if (head) lackingBytes -= count;
      else if (rest[count - 1] === newline) {
        head = JSON.parse(Buffer.concat(pieces.splice(0)).toString()) as FrameHead;
        lackingBytes = head.textBytes;
      }
      rest = rest.subarray(count);
      if (!head || lackingBytes > 0) continue;
      yield { note: head, text: pieces };
      head = undefined;
      pieces = [];
    }
  }
}
