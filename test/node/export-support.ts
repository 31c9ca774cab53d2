// A load for the tests of /api/v1/export, and the check of its lines.
import assert from 'node:assert/strict';
import { dayMs, secondMs } from '../../src/base/index.ts';
import { postWrite, until, writeBody } from '../fixtures/server/node.ts';

export const startMs = Math.floor(Date.now() / dayMs) * dayMs - 2 * dayMs;
const samplesPerRequest = 50_000;

const valueAt = (timeMs: number, host: number): number => (timeMs - startMs) / 8000 + host;

/** Series of the metric with a sample each second. */
export async function writeLoad(
  url: string,
  seriesCount: number,
  samplesCount: number,
  metric = 'load',
): Promise<void> {
  const stepsMax = Math.ceil(samplesPerRequest / seriesCount);
  for (let first = 0; first < samplesCount; first += stepsMax) {
    const length = Math.min(stepsMax, samplesCount - first);
    const timestampsMs = Array.from({ length }, (_, step) => startMs + (first + step) * secondMs);
    const body = writeBody(
      Array.from({ length: seriesCount }, (_, host) => ({
        labels: ['__name__', metric, 'host', String(host)],
        timestampsMs,
        values: Float64Array.from(timestampsMs, (timeMs) => valueAt(timeMs, host)),
      })),
    );
    await until(async () => (await postWrite(url, body)).status === 204, 'the write is taken');
  }
}

/** Asserts that each series has the samples of `writeLoad` in order, without a gap or a repetition. */
export function countsOf(text: string): { seriesCount: number; samplesCount: number } {
  const counts = new Map<string, number>();
  assert.ok(text.endsWith('}\n'), text.slice(-300));
  for (const line of text.slice(0, -1).split('\n')) {
    const { metric, values, timestamps } = JSON.parse(line) as { metric: { host: string } } & Record<
      'values' | 'timestamps',
      number[]
    >;
    const before = counts.get(metric.host) ?? 0;
    const isRight = (timeMs: number, at: number): boolean =>
      timeMs === startMs + (before + at) * secondMs && values[at] === valueAt(timeMs, Number(metric.host));
    if (!timestamps.every(isRight)) assert.fail(`after ${before} samples: ${line.slice(0, 200)}`);
    counts.set(metric.host, before + timestamps.length);
  }
  return { seriesCount: counts.size, samplesCount: counts.values().reduce((sum, count) => sum + count, 0) };
}
