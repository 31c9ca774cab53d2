// Writes CSV with one sample per row: time, value, metric, and a column for each label. Spreadsheets must not evaluate
// any cell, and the import must restore the original text; see wire/csv-cells.ts.
import { type SampleBuffer, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { CsvLayout, numberCell } from '../wire/index.ts';
import type { ExportSource, TextExportFormat } from './format.ts';
import { chunkCharacters } from './text.ts';

export const csvFormat: TextExportFormat = { endings: ['csv'], text };

async function* text(source: ExportSource): AsyncGenerator<string> {
  const layout = new CsvLayout(await source.labelNames());
  yield layout.headerLine;
  const time = new IsoTimes();
  for await (const { labels, samples } of source.pieces()) {
    const end = layout.rowEnd(labels.entries());
    if (end === undefined) {
      // The series has begun after the header was written. Without its label, it would become another one.
      source.leaveOut(samples.count, 'newly labelled sample');
      continue;
    }
    let chunk = '';
    for (let i = 0; i < samples.count; i++) {
      if (isStale(samples, i)) {
        source.leaveOut(1, 'stale marker');
        continue;
      }
      chunk += `${time.text(samples.timestampsMs[i] as number)},${numberCell(samples.values[i] as number)}${end}`;
      if (chunk.length < chunkCharacters) continue;
      yield chunk;
      chunk = '';
    }
    yield chunk;
  }
}

/** A stale marker is no measurement, and a word in this column would make programs read all of it as text. */
const isStale = ({ valueHalves }: SampleBuffer, at: number): boolean =>
  valueHalves[2 * at + 1] === staleMarkerHigh && valueHalves[2 * at] === staleMarkerLow;

/** Formats times as ISO 8601 in UTC. Most of the text is the same as for the previous time. */
class IsoTimes {
  #minute = Number.NaN;
  #start = '';

  text(timeMs: number): string {
    const minute = Math.floor(timeMs / 60_000);
    if (minute !== this.#minute) {
      this.#minute = minute;
      this.#start = new Date(minute * 60_000).toISOString().slice(0, -7);
    }
    const restMs = timeMs - minute * 60_000;
    const seconds = Math.floor(restMs / 1000);
    return `${this.#start}${seconds < 10 ? '0' : ''}${seconds}.${String(restMs - seconds * 1000).padStart(3, '0')}Z`;
  }
}
