// Finds the version of remote write in the headers of a request (remote write specifications 1.0 and 2.0).
import type { WriteVersion } from '../wasm/index.ts';

/** Reason for a 415 answer. */
export interface HeaderRefusal {
  readonly statusCode: 415;
  readonly message: string;
}

export interface WriteHeaders {
  /** Default: 1. */
  readonly version: WriteVersion;
  /** Undefined if the request is acceptable. */
  readonly refusal: HeaderRefusal | undefined;
}

const mediaType = 'application/x-protobuf';
const versions = new Map<string, WriteVersion>([
  ['prometheus.WriteRequest', 1],
  ['io.prometheus.write.v2.Request', 2],
]);

/** Missing headers mean 1.0, because old senders omit them, and Prometheus accepts this. */
export function readWriteHeaders(contentType: string | undefined, contentEncoding: string | undefined): WriteHeaders {
  if (contentType === mediaType && contentEncoding === 'snappy') return { version: 1, refusal: undefined };
  const [type = '', ...parameters] = (contentType ?? '').split(';').map((part) => part.trim());
  const message = parameters.map(readParameter).find(([name]) => name === 'proto')?.[1];
  const version = message === undefined ? 1 : versions.get(message);
  const encoding = contentEncoding?.trim().toLowerCase() ?? '';
  let problem: string | undefined;
  if (encoding !== '' && encoding !== 'snappy') {
    problem = `content encoding ${JSON.stringify(encoding)} is not supported; compress with snappy (block format)`;
  } else if (type !== '' && type.toLowerCase() !== mediaType) {
    problem = `content type ${JSON.stringify(type)} is not supported; send ${mediaType}`;
  } else if (!version) {
    problem = `message ${JSON.stringify(message)} is not supported; send ${[...versions.keys()].join(' or ')}`;
  }
  return { version: version ?? 1, refusal: problem === undefined ? undefined : { statusCode: 415, message: problem } };
}

function readParameter(parameter: string): [name: string, value: string] {
  const [name = '', value = ''] = parameter.split('=', 2).map((part) => part.trim());
  return [name.toLowerCase(), value.replace(/^"(.*)"$/, '$1')];
}
