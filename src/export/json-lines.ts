// Writes JSON lines for VictoriaMetrics's /api/v1/import. Stale markers are written as null. VictoriaMetrics does not
// store other NaNs, and skips a line that contains one, so these get lines of their own.
import type { SampleBuffer } from '../model/index.ts';
import { nanText } from '../wire/index.ts';
import type { ExportSource, TextExportFormat } from './format.ts';
import { TextWriter } from './text.ts';

export const jsonLinesFormat: TextExportFormat = { endings: ['jsonl', 'ndjson', 'json'], text };

/** VictoriaMetrics accepts lines of up to 10 MB. */
const samplesPerLine = 10_000;

async function* text(source: ExportSource): AsyncGenerator<Uint8Array> {
  const writer = new TextWriter();
  for await (const { labels, samples } of source.pieces()) {
    const start = Buffer.from(`{"metric":${JSON.stringify(labels.toObject())},"values":[`);
    for (let first = 0; first < samples.count; first += samplesPerLine) {
      const end = Math.min(samples.count, first + samplesPerLine);
      const nans: number[] = [];
      const others: number[] = [];
      for (let i = first; i < end; i++) {
        const isOther = !Number.isNaN(samples.values[i]) || samples.isStale(i);
        (isOther ? others : nans).push(i);
      }
      for (const places of [others, nans]) if (places.length > 0) writeLine(writer, start, samples, places);
      if (writer.isFull) yield writer.take();
    }
  }
  yield writer.take();
}

function writeLine(writer: TextWriter, start: Uint8Array, samples: SampleBuffer, places: readonly number[]): void {
  const { timestampsMs, values } = samples;
  writer.bytes(start);
  for (let at = 0; at < places.length; at++) {
    const i = places[at] as number;
    if (at > 0) writer.ascii(',');
    if (Number.isFinite(values[i])) writer.number(values[i] as number);
    else writer.ascii(specialText(samples, i));
  }
  writer.ascii('],"timestamps":[');
  for (let at = 0; at < places.length; at++) {
    const i = places[at] as number;
    if (at > 0) writer.ascii(',');
    writer.number(timestampsMs[i] as number);
  }
  writer.ascii(']}\n');
}

function specialText({ values, valueHalves }: SampleBuffer, i: number): string {
  const value = values[i] as number;
  if (!Number.isNaN(value)) return value > 0 ? '"Infinity"' : '"-Infinity"';
  const nan = nanText(valueHalves[2 * i + 1] as number, valueHalves[2 * i] as number);
  return nan === 'stale' ? 'null' : `"${nan}"`;
}
