// The JSON lines that a running node writes for an export. After an interruption, it asks for the rest.
import { errorMessage, reportIfBug, TimbalaError } from '../base/index.ts';
import { allTimes, type ExportRange } from './format.ts';
import { type ExportFrame, readExportFrames } from './frames.ts';
import { samplesPerLine } from './json-lines.ts';
import type { ExportNode } from './metric-reader.ts';

/** Responses in a row that may break off without a whole frame. */
const fruitlessMax = 3;

export interface LinesOrder {
  readonly selectors: readonly string[];
  readonly range: Partial<ExportRange>;
  /** If false, a native histogram ends the export with EXPORT_INCOMPLETE. */
  readonly skipsHistograms: boolean;
}

/** Undefined if the node lacks the route. The frames throw EXPORT_INTERRUPTED, and all that `node` throws. */
export async function openNodeLines(
  node: Pick<ExportNode, 'lines'>,
  { selectors, range, skipsHistograms }: LinesOrder,
): Promise<AsyncIterable<ExportFrame> | undefined> {
  const form = new URLSearchParams({
    start: new Date(Math.max(range.startMs ?? -Infinity, allTimes.startMs)).toISOString(),
    end: new Date(Math.min(range.endMs ?? Infinity, allTimes.endMs)).toISOString(),
    max_rows_per_line: String(samplesPerLine),
    skip_histograms: String(skipsHistograms),
  });
  for (const selector of selectors) form.append('match[]', selector);
  const first = await node.lines(form);
  return first && resumedFrames(node, form, first);
}

async function* resumedFrames(
  node: Pick<ExportNode, 'lines'>,
  form: URLSearchParams,
  first: AsyncIterable<Uint8Array>,
): AsyncGenerator<ExportFrame, void> {
  let body: AsyncIterable<Uint8Array> | undefined = first;
  for (let fruitlessCount = 1; ; fruitlessCount++) {
    let reason = body ? 'it has no end' : 'a node of an older release has answered';
    try {
      for await (const frame of body ? readExportFrames(body) : []) {
        yield frame;
        if (frame.note.cursor === undefined) return;
        form.set('cursor', frame.note.cursor);
        fruitlessCount = 0;
      }
    } catch (error) {
      reason = reportIfBug(error) ?? errorMessage(error);
    }
    if (fruitlessCount === fruitlessMax)
      throw new TimbalaError('EXPORT_INTERRUPTED', `the node aborted its response, or the connection ended: ${reason}`);
    body = await node.lines(form);
  }
}
