// The routes that store samples.
import { importTextHandler, otlpHandler, writeHandler } from '../../api/index.ts';
import { writeBodyBytesMax, writeRetryAfterSeconds } from '../bounds.ts';
import { noAnswer, type NodeRoute, plainAnswer, protobufType, route, withTenancy } from '../route.ts';
import type { NodeServices } from '../services.ts';

const limits = { bodyBytesMax: writeBodyBytesMax, retryAfterSeconds: writeRetryAfterSeconds };
const remoteWrite = { isFollowed: true, isForSenders: true, bodyType: protobufType, ...noAnswer };
const textFormat = { isFollowed: true, parameters: 'extra_label timestamp', bodyType: 'text/plain', ...noAnswer };

export function writeRoutes({ queue, otlp, writeReport, ports }: NodeServices): NodeRoute[] {
  const write = writeHandler(queue, limits, writeReport);
  const translating = { queue, translator: otlp, limits, observer: writeReport };
  const importText = importTextHandler(translating, () => ports.clock.nowMs());
  return withTenancy('one', [
    route('write', 'POST /api/v1/write', 'Stores samples: remote write 1.0 and 2.0', write, remoteWrite),
    route('write', 'POST /write', 'The same as /api/v1/write', write, remoteWrite),
    route('write', 'POST /api/v1/otlp/v1/metrics', 'Stores OpenTelemetry metrics (OTLP)', otlpHandler(translating), {
      ...remoteWrite,
      answerType: protobufType,
    }),
    route('write', 'POST PUT /api/v1/import/prometheus', 'Stores samples in the text format', importText, textFormat),
    route(
      'write',
      'POST PUT /api/v1/import/prometheus/metrics/*',
      'The same, with labels in the path as for a Pushgateway: * is job/JOB/NAME/VALUE/…',
      importText,
      { ...textFormat, ...plainAnswer },
    ),
  ]);
}
