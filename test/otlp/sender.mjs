// A program with the SDK of Node.js, set up by the standard variables. For each line of its input it serves that many requests, of which
// every fifth fails, exports, and prints a line. sender.py does the same.
import { createInterface } from 'node:readline';
import { detectResources, envDetector } from '@opentelemetry/resources';
import { AggregationType, MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';

const { OTLPMetricExporter } = await (process.env['OTEL_EXPORTER_OTLP_PROTOCOL'] === 'grpc'
  ? import('@opentelemetry/exporter-metrics-otlp-grpc')
  : import('@opentelemetry/exporter-metrics-otlp-proto'));

const exporter = new OTLPMetricExporter();
const reader = new PeriodicExportingMetricReader({
  exporter,
  exportIntervalMillis: 3_600_000,
  exportTimeoutMillis: 120_000,
});
const provider = new MeterProvider({
  resource: detectResources({ detectors: [envDetector] }),
  readers: [reader],
  views: [{ instrumentName: 'cart.size', aggregation: { type: AggregationType.EXPONENTIAL_HISTOGRAM } }],
});
const meter = provider.getMeter('shop');
const requests = meter.createCounter('shop.requests');
const sizes = meter.createHistogram('cart.size');
const advice = { explicitBucketBoundaries: [0.1, 0.2, 1] };
const durations = meter.createHistogram('http.server.request.duration', { unit: 's', advice });

for await (const line of createInterface({ input: process.stdin })) {
  for (let i = 0; i < Number(line); i++) {
    requests.add(1);
    sizes.record(1 + i);
    durations.record(0.15, { 'http.response.status_code': i % 5 === 0 ? 500 : 200 });
  }
  await reader.forceFlush();
  console.log('exported');
}
await provider.shutdown();
