// Writes OpenMetrics text with times, for `promtool tsdb create-blocks-from openmetrics`. Stale markers are left out:
// readers would take them for ordinary NaNs, which make every sum NaN.
import { metricNameLabel } from '../model/index.ts';
import { seriesText } from '../wire/index.ts';
import type { ExportSource, TextExportFormat } from './format.ts';
import { TextWriter } from './text.ts';

export const openMetricsFormat: TextExportFormat = { endings: ['om', 'prom', 'txt'], text };

async function* text(source: ExportSource): AsyncGenerator<Uint8Array> {
  const writer = new TextWriter();
  let staleCount = 0;
  for await (const { labels, samples } of source.pieces()) {
    const series = Buffer.from(`${seriesText(labels.metricName, labels.without(metricNameLabel).pairs)} `);
    for (let i = 0; i < samples.count; i++) {
      if (samples.isStale(i)) {
        staleCount++;
        continue;
      }
      writer.bytes(series);
      writeSample(writer, samples.values[i] as number, samples.timestampsMs[i] as number);
      if (writer.isFull) yield writer.take();
    }
  }
  if (staleCount > 0) source.leaveOut(staleCount, 'stale marker');
  writer.ascii('# EOF\n');
  yield writer.take();
}

/** The time always has decimals, because readers may take whole numbers for the milliseconds of Prometheus's older format. */
function writeSample(writer: TextWriter, value: number, timeMs: number): void {
  if (Math.abs(value) === Infinity) writer.ascii(value > 0 ? '+Inf' : '-Inf');
  else writer.number(value);
  writer.ascii(timeMs < 0 ? ' -' : ' ');
  const seconds = Math.floor(Math.abs(timeMs) / 1000);
  writer.number(seconds);
  writer.ascii('.');
  writer.digits(Math.abs(timeMs) - 1000 * seconds, 3);
  writer.ascii('\n');
}
