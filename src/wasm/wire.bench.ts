// Benchmark of the wire kernel: `node src/wasm/wire.bench.ts [series] [rounds]`; build the kernels first. Requests have
// 2,000 series with 12 labels and one sample each, compressed like those of real senders. Each round sends all series
// once by remote write 1.0, by 2.0, and by 2.0 with metadata for every series, as Prometheus does with its flag
// metadata-wal-records.
/* oxlint-disable no-console */
import snappy from 'snappyjs';
import { SeededRandom } from '../base/index.ts';
import { encodeWriteRequest, type WriteSeries } from '../wire/index.ts';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';
import { encodeSymbolizedRequest } from '../../test/fixtures/wasm/wire-symbols.ts';
import { WireKernel } from './wire.ts';
import type { WriteVersion } from './wire-batch.ts';

const seriesCount = Number(process.argv[2] ?? 100_000);
const roundsCount = Number(process.argv[3] ?? 20);
const seriesPerRequest = 2000;
const startMs = 1_700_000_000_000;
const bodiesVariants = 2;

function labelsOf(index: number): string[] {
  return Object.entries({
    __name__: 'http_request_duration_seconds_bucket',
    cluster: 'production-eu-west-1',
    container: 'api',
    handler: `/api/v1/resource/${index % 50}`,
    instance: `10.${index % 16}.${index % 200}.${index % 251}:9090`,
    job: 'kubernetes-pods',
    le: String((index % 12) / 8),
    method: ['GET', 'POST', 'PUT'][index % 3] ?? '',
    namespace: `team-${index % 20}`,
    node: `node-${index % 40}`,
    pod: `api-server-7f9c8d6b5-${(index % 997).toString(36).padStart(5, 'x')}`,
    shard: String(index),
  }).flat();
}

interface Format {
  readonly name: string;
  readonly version: WriteVersion;
  readonly encode: (series: readonly WriteSeries[]) => Uint8Array;
}

const metadata = { type: 3, help: 'Time from the head of a request to the head of its answer.', unit: 'seconds' };
const formats: readonly Format[] = [
  { name: '1.0', version: 1, encode: encodeWriteRequest },
  { name: '2.0', version: 2, encode: (series) => encodeSymbolizedRequest(series) },
  {
    name: '2.0 with metadata',
    version: 2,
    encode: (series) => encodeSymbolizedRequest(series.map((one) => ({ ...one, metadata }))),
  },
];

function buildBodies({ encode }: Format, random: SeededRandom, timestampMs: number): Uint8Array[] {
  const bodies: Uint8Array[] = [];
  for (let first = 0; first < seriesCount; first += seriesPerRequest) {
    const series: WriteSeries[] = [];
    for (let i = first; i < Math.min(first + seriesPerRequest, seriesCount); i++) {
      const values = new Float64Array([i % 4 === 0 ? 0 : random.below(1_000_000)]);
      series.push({ labels: labelsOf(i), timestampsMs: [timestampMs], values });
    }
    bodies.push(snappy.compress(encode(series)));
  }
  return bodies;
}

function createKernel(): WireKernel {
  const random = new SeededRandom(2);
  return new WireKernel(loadTestModule('wire'), {
    fill(target) {
      for (let i = 0; i < target.length; i++) target[i] = random.below(256);
    },
  });
}

let nextReference = 0;
function sendRound(kernel: WireKernel, version: WriteVersion, bodies: readonly Uint8Array[]): number {
  const began = process.cpuUsage();
  for (const body of bodies) {
    kernel.bodyBuffer(body.length).set(body);
    const batch = kernel.decode(body.length, 0, startMs + 3_600_000, version);
    if (batch.rejections.length > 0) throw new Error(batch.rejections[0]?.text);
    if (batch.metadata.length > 100) throw new Error('metadata comes with every request');
    for (let i = 0; i < batch.newSeriesCount; i++) batch.setReference(i, nextReference++);
  }
  // CPU time, because other processes may use the machine.
  const { user, system } = process.cpuUsage(began);
  return (user + system) / 1e6;
}

const senders = formats.map((format) => {
  const random = new SeededRandom(1);
  const rounds = Array.from({ length: bodiesVariants }, (_, i) => buildBodies(format, random, startMs + 15_000 * i));
  return { ...format, rounds, kernel: createKernel(), seconds: [] as number[] };
});
const millions = (seconds: number): string => (seriesCount / seconds / 1e6).toFixed(2);
for (const { name, version, rounds, kernel } of senders) {
  const bodies = rounds[0] ?? [];
  const bytes = bodies.reduce((sum, body) => sum + body.length, 0);
  const cold = millions(sendRound(kernel, version, bodies));
  console.log(
    `${name}: ${(bytes / seriesCount).toFixed(1)} compressed bytes a sample; new series: ${cold} M per CPU-second`,
  );
}
// Alternates between the versions, so that all run under the same conditions.
for (let i = 0; i < roundsCount; i++) {
  for (const { version, rounds, kernel, seconds } of senders) {
    seconds.push(sendRound(kernel, version, rounds[i % bodiesVariants] ?? []));
  }
}
for (const { name, kernel, seconds } of senders) {
  const median = seconds.toSorted((a, b) => a - b)[Math.floor(roundsCount / 2)] ?? 0;
  const entryBytes = (kernel.cacheBytes / kernel.cacheEntriesCount).toFixed(1);
  console.log(
    `${name}: known series: ${millions(median)} M samples per CPU-second (median of ${roundsCount} rounds); ` +
      `cache: ${kernel.cacheEntriesCount} entries, ${entryBytes} B each`,
  );
}
