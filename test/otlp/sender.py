"""The program of sender.mjs, with the SDK of Python."""

import os
import sys

from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from opentelemetry.sdk.metrics.view import ExponentialBucketHistogramAggregation, View

if os.environ["OTEL_EXPORTER_OTLP_PROTOCOL"] == "grpc":
    from opentelemetry.exporter.otlp.proto.grpc.metric_exporter import OTLPMetricExporter
else:
    from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter

reader = PeriodicExportingMetricReader(OTLPMetricExporter(), export_interval_millis=3_600_000)
view = View(instrument_name="cart.size", aggregation=ExponentialBucketHistogramAggregation())
provider = MeterProvider(metric_readers=[reader], views=[view])
meter = provider.get_meter("shop")
requests = meter.create_counter("shop.requests")
sizes = meter.create_histogram("cart.size")
durations = meter.create_histogram("http.server.request.duration", "s", explicit_bucket_boundaries_advisory=[0.1, 0.2, 1])

for line in sys.stdin:
    for i in range(int(line)):
        requests.add(1)
        sizes.record(1 + i)
        durations.record(0.15, {"http.response.status_code": 500 if i % 5 == 0 else 200})
    provider.force_flush(120_000)
    print("exported", flush=True)
provider.shutdown()
