// Translates text that was sent over HTTP to bodies of remote write. The whole text is read before anything is written,
// so a request with a bad line stores nothing.
import { mib, nothingStored, TimbalaError } from '../../base/index.ts';
import { readOpenMetrics } from './openmetrics.ts';
import { TextProblem } from './problem.ts';
import { SampleSender } from './sample-sender.ts';
import type { TextLabels } from './series-parser.ts';
import { TextSource } from './text-source.ts';

const lineFeed = 10;

export interface TextTerms {
  /** Labels that each series gets, also if it has them with another value. */
  readonly labels: TextLabels;
  /** The time of samples that have none. */
  readonly timeMs: number;
}

export interface TranslatedText {
  readonly bodies: readonly Uint8Array[];
  readonly samplesCount: number;
}

/** So many new series fit into the head of the smallest node. */
const bodySamplesMax = 10_000;

/** `bytesMax`: limit for all bodies together. Throws TEXT_INVALID, WIRE_TOO_LARGE. */
export async function translateText(text: Uint8Array, terms: TextTerms, bytesMax: number): Promise<TranslatedText> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < text.length; at += mib) yield text.subarray(at, at + mib);
  }
  const bodies: Uint8Array[] = [];
  let sizeBytes = 0;
  const send = async (body: Uint8Array): Promise<void> => {
    sizeBytes += body.length;
    if (sizeBytes > bytesMax) {
      const limit = `the series of this request take more than ${Math.floor(bytesMax / mib)} MiB`;
      throw new TimbalaError('WIRE_TOO_LARGE', `${limit}; send fewer lines at once`);
    }
    bodies.push(body);
  };
  const source = new TextSource(chunks(), { mayBeCut: false });
  const samples = new SampleSender({ labels: terms.labels, replacesLabels: true, samplesMax: bodySamplesMax, send });
  const refuse = (line: number, what: string): TimbalaError =>
    new TimbalaError('TEXT_INVALID', { what: `line ${line}: ${what}`, consequence: nothingStored });
  if (text[0] === 0x1f && text[1] === 0x8b)
    throw refuse(1, 'the text is compressed; send gzip with Content-Encoding: gzip');
  try {
    await readOpenMetrics(source, samples, { timeMs: terms.timeMs, escapes: 'keep' });
  } catch (error) {
    throw error instanceof TextProblem ? refuse(source.line, error.message) : error;
  }
  const histograms = source.findings.get('histogram');
  if (histograms) throw refuse(histograms.firstLine, 'the text format has no native histograms');
  await samples.flush();
  if (samples.samplesCount === 0 && text.length > 0 && !text.includes(lineFeed)) {
    throw refuse(1, 'the only line has no sample. curl -d removes the line ends of a file: use --data-binary');
  }
  return { bodies, samplesCount: samples.samplesCount };
}
