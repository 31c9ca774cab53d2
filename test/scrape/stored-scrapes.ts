// All that a server has stored, by remote read: the bits of floats, histograms, and stale markers. Also its exemplars.
import assert from 'node:assert/strict';
import { utf8Text } from '../../src/base/index.ts';
import { Labels, SampleBuffer } from '../../src/model/index.ts';
import { writeHeaders } from '../fixtures/server/node.ts';
import { encodeReadRequest, readChunkFrames, wrapSnappy } from '../../src/wire/index.ts';
import {
  chunkEncoding,
  decodeHistogramChunk,
  FloatChunkDecoder,
  type PrometheusChunk,
} from '../../src/wire/prometheus-chunks/index.ts';
import { dataAt } from './support.ts';

export interface StoredPoint {
  readonly labels: Labels;
  readonly timeMs: number;
  readonly text: string;
}

function pointsOf({ encoding, data }: PrometheusChunk): Omit<StoredPoint, 'labels'>[] {
  if (encoding !== chunkEncoding.xor && encoding !== chunkEncoding.xor2) {
    return decodeHistogramChunk(encoding, data).map(({ timeMs, histogram }) => {
      const entries = Object.entries({ ...histogram, isReset: undefined, hasFloatCounts: undefined });
      return { timeMs, text: histogram ? JSON.stringify(entries.sort()) : 'stale' };
    });
  }
  const samples = new SampleBuffer();
  new FloatChunkDecoder().decode(encoding, data, samples);
  return Array.from(
    new BigUint64Array(samples.values.buffer, samples.values.byteOffset, samples.count),
    (bits, at) => ({
      timeMs: samples.timestampsMs[at] as number,
      text: bits === 0x7ff0000000000002n ? 'stale' : `${samples.values[at]} (${bits.toString(16)})`,
    }),
  );
}

interface ExemplarSeries {
  readonly seriesLabels: Record<string, string>;
  readonly exemplars: readonly { labels: object; value: string; timestamp: number }[];
}

export async function storedPoints(url: string, startMs: number, endMs: number): Promise<StoredPoint[]> {
  const matchers = [
    { name: '__name__', operator: '=~', value: '.+' },
    { name: 'job', operator: '!=', value: 'timbala' },
  ] as const;
  const body = wrapSnappy(encodeReadRequest([{ startMs, endMs, matchers }], 'chunks'));
  const response = await fetch(`${url}/api/v1/read`, { method: 'POST', headers: writeHeaders, body });
  assert.ok(response.ok && response.body);
  const points: StoredPoint[] = [];
  for await (const series of readChunkFrames(response.body)) {
    const labels = Labels.of(series.labels.map(([name, value]) => [utf8Text(name), utf8Text(value)] as const));
    points.push(...series.chunks.flatMap(pointsOf).map((point) => ({ ...point, labels })));
  }
  const query = new URLSearchParams({
    query: '{__name__=~".+"}',
    start: String(startMs / 1000),
    end: String(endMs / 1000),
  });
  for (const { seriesLabels, exemplars } of await dataAt<ExemplarSeries[]>(url, `query_exemplars?${query}`)) {
    for (const { labels, value, timestamp } of exemplars)
      points.push({
        labels: Labels.of(seriesLabels),
        timeMs: Math.round(1000 * timestamp),
        text: `exemplar ${JSON.stringify(labels)} ${value}`,
      });
  }
  return points.filter(({ timeMs }) => timeMs >= startMs && timeMs <= endMs);
}
