// Metrics of a program that uses OpenTelemetry's SDK, sent by its own exporters to a node, in both encodings.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { OTLPMetricExporter as JsonExporter } from '@opentelemetry/exporter-metrics-otlp-http';
import { OTLPMetricExporter as ProtobufExporter } from '@opentelemetry/exporter-metrics-otlp-proto';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import { startTestNode } from '../fixtures/server/node.ts';

/** @type {import('../fixtures/server/node.ts').TestNode} */
let running;

before(async () => {
  running = await startTestNode();
  await running.node.ready;
});
after(() => running.node.close());

/**
 * @param {import('@opentelemetry/sdk-metrics').PushMetricExporter} exporter
 * @param {string} service
 */
async function send(exporter, service) {
  const resource = resourceFromAttributes({ 'service.name': service, 'service.instance.id': '1', 'host.name': 'box' });
  // Sent when the program asks for it, not by a timer.
  const reader = new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 3_600_000 });
  const meter = new MeterProvider({ resource, readers: [reader] }).getMeter('shop');
  meter.createCounter('http.requests', { unit: '{request}' }).add(3, { 'http.route': '/a' });
  meter.createUpDownCounter('queue.size').add(-2);
  const advice = { explicitBucketBoundaries: [0.1, 1] };
  const duration = meter.createHistogram('request.duration', { unit: 's', advice });
  for (const seconds of [0.05, 0.5, 5]) duration.record(seconds);
  meter.createObservableGauge('cpu.utilization', { unit: '1' }).addCallback((result) => result.observe(0.25));
  await reader.forceFlush();
  await reader.shutdown();
}

/**
 * The newest value of each series of the job, as `name{labels} value`.
 * @param {string} job
 */
async function valuesOf(job) {
  const response = await fetch(`${running.url}/api/v1/query?query=${encodeURIComponent(`{job="${job}"}`)}`);
  const { data } = await response.json();
  return data.result
    .map(({ metric: { __name__, job: _job, instance, ...labels }, value }) => {
      assert.equal(instance, '1');
      return `${__name__}${JSON.stringify(labels)} ${value[1]}`;
    })
    .sort();
}

for (const [encoding, Exporter] of [
  ['JSON', JsonExporter],
  ['protobuf', ProtobufExporter],
]) {
  test(`metrics of the SDK arrive in ${encoding}`, async () => {
    await send(new Exporter({ url: `${running.url}/v1/metrics` }), encoding);
    assert.deepEqual(await valuesOf(encoding), [
      'cpu_utilization_ratio{} 0.25',
      'http_requests_total{"http_route":"/a"} 3',
      'queue_size{} -2',
      'request_duration_seconds_bucket{"le":"+Inf"} 3',
      'request_duration_seconds_bucket{"le":"0.1"} 1',
      'request_duration_seconds_bucket{"le":"1"} 2',
      'request_duration_seconds_count{} 3',
      'request_duration_seconds_sum{} 5.55',
      'target_info{"host_name":"box"} 1',
    ]);
  });
}
