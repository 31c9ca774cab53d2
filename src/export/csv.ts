// Writes CSV with one sample per row: time, value, metric, and a column for each label. Spreadsheets must not evaluate
// any cell, and the import must restore the original text; see wire/csv-cells.ts.
import { dayMs, hourMs, minuteMs, secondMs } from '../base/index.ts';
import { type SampleBuffer, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { CsvLayout } from '../wire/index.ts';
import type { ExportSource, TextExportFormat } from './format.ts';
import { TextWriter } from './text.ts';

export const csvFormat: TextExportFormat = { endings: ['csv'], text };

async function* text(source: ExportSource): AsyncGenerator<Uint8Array> {
  const writer = new TextWriter();
  const layout = new CsvLayout(await source.labelNames());
  writer.bytes(Buffer.from(layout.headerLine));
  const time = new IsoTimes();
  for await (const { labels, samples } of source.pieces()) {
    const end = layout.rowEnd(labels.entries());
    if (end === undefined) {
      // The series has begun after the header was written. Without its label, it would become another one.
      source.leaveOut(samples.count, 'newly labelled sample');
      continue;
    }
    const endBytes = Buffer.from(end);
    for (let i = 0; i < samples.count; i++) {
      if (isStale(samples, i)) {
        source.leaveOut(1, 'stale marker');
        continue;
      }
      time.write(writer, samples.timestampsMs[i] as number);
      writer.ascii(',');
      writer.number(samples.values[i] as number);
      writer.bytes(endBytes);
      if (writer.isFull) yield writer.take();
    }
  }
  yield writer.take();
}

/** A stale marker is no measurement, and a word in this column would make programs read all of it as text. */
const isStale = ({ valueHalves }: SampleBuffer, at: number): boolean =>
  valueHalves[2 * at + 1] === staleMarkerHigh && valueHalves[2 * at] === staleMarkerLow;

/** Formats times as ISO 8601 in UTC. Most of the text is the same as for the previous time. */
class IsoTimes {
  #day = Number.NaN;
  #start = '';

  write(writer: TextWriter, timeMs: number): void {
    const day = Math.floor(timeMs / dayMs);
    if (day !== this.#day) {
      this.#day = day;
      this.#start = new Date(day * dayMs).toISOString().slice(0, -'00:00:00.000Z'.length);
    }
    const restMs = (timeMs - day * dayMs) | 0;
    writer.ascii(this.#start);
    writer.digits(restMs / hourMs, 2);
    writer.ascii(':');
    writer.digits((restMs % hourMs) / minuteMs, 2);
    writer.ascii(':');
    writer.digits((restMs % minuteMs) / secondMs, 2);
    writer.ascii('.');
    writer.digits(restMs, 3);
    writer.ascii('Z');
  }
}
