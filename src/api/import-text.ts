// POST /api/v1/import/prometheus: samples in Prometheus's text format, with the parameters of VictoriaMetrics's route.
// A worker translates the text to remote write, whose bodies are then stored like all writes. The body is never read as
// a form, although curl says that it is one.
import { codeOf, errorMessage, nothingStored, reportIfBug, TimbalaError } from '../base/index.ts';
import { concernsSamples } from '../model/index.ts';
import type { HttpHandler, HttpRequest } from '../ports/index.ts';
import type { TextLabels, TextTerms } from '../wire/text/index.ts';
import { textAnswer } from './errors.ts';
import { type TranslatingDependencies, writeAll } from './translated-writes.ts';
import { retryHeaders, skippedAnswer, statusByCode, type WriteBody } from './write.ts';

export interface TextBody extends WriteBody {
  readonly encoding: 'text';
  readonly isCompressed: boolean;
  readonly terms: TextTerms;
}

export function importTextHandler(dependencies: TranslatingDependencies<TextBody>, nowMs: () => number): HttpHandler {
  const { queue, translator, limits, observer } = dependencies;
  return async (request) => {
    let buffer: SharedArrayBuffer | undefined;
    try {
      const isCompressed = isGzip(request);
      const inPath = labelsInPath(request.path);
      const query = new URLSearchParams(request.queryText);
      const terms = { labels: [...inPath, ...extraLabels(query)], timeMs: timestampOf(query) ?? nowMs() };
      const body = await request.readBody(limits.bodyBytesMax, (lengthBytes) => {
        buffer = queue.takeBuffer(lengthBytes);
        return new Uint8Array(buffer, 0, lengthBytes);
      });
      const sent = { buffer: body.buffer, lengthBytes: body.length, encoding: 'text', isCompressed, terms } as const;
      const translating = request.span?.begin('translate');
      const rejections = await translator.translate(sent, ({ bodies }) => {
        translating?.end();
        return writeAll(queue, bodies, request);
      });
      observer.skipped(request, rejections);
      const skipped = rejections.filter(concernsSamples);
      // Clients of a Pushgateway take 204 for a failure.
      return skipped.length > 0 ? skippedAnswer(skipped) : { status: inPath.length > 0 ? 200 : 204, headers: {} };
    } catch (error) {
      reportIfBug(error);
      const code = codeOf(error);
      const status = statusByCode[code] ?? 500;
      observer.refused(request, code, status, errorMessage(error));
      return textAnswer(status, errorMessage(error), retryHeaders(status, limits));
    } finally {
      if (buffer) queue.giveBuffer(buffer);
    }
  };
}

const notUnderstood = (what: string): TimbalaError =>
  new TimbalaError('REQUEST_NOT_UNDERSTOOD', { what, consequence: nothingStored });

/** Throws WRITE_TYPE_UNSUPPORTED for a body that is neither text nor text in gzip. */
function isGzip(request: HttpRequest): boolean {
  const type = request.header('content-type') ?? '';
  if (/protobuf|^multipart\//i.test(type)) {
    const what = `content type ${JSON.stringify(type)} is not supported; send the text format as the body`;
    throw new TimbalaError('WRITE_TYPE_UNSUPPORTED', what);
  }
  const encoding = request.header('content-encoding')?.trim().toLowerCase() ?? '';
  if (['', 'identity', 'gzip'].includes(encoding)) return encoding === 'gzip';
  const what = `content encoding ${JSON.stringify(encoding)} is not supported; compress with gzip, or not at all`;
  throw new TimbalaError('WRITE_TYPE_UNSUPPORTED', what);
}

function extraLabels(query: URLSearchParams): TextLabels {
  return query.getAll('extra_label').map((text) => {
    const at = text.indexOf('=');
    if (at < 1) throw notUnderstood(`extra_label is ${JSON.stringify(text)}; expected NAME=VALUE`);
    return [text.slice(0, at), text.slice(at + 1)];
  });
}

function timestampOf(query: URLSearchParams): number | undefined {
  const text = query.get('timestamp');
  if (text === null) return undefined;
  if (/^-?\d{1,15}$/.test(text)) return Number(text);
  throw notUnderstood(`timestamp is ${JSON.stringify(text)}; expected milliseconds since 1970`);
}

/** The labels of a Pushgateway's path: `…/metrics/job/backup/path@base64/L3Zhcg`. */
function labelsInPath(path: string): TextLabels {
  const parts = path.split('/').filter(Boolean);
  const start = parts.indexOf('metrics') + 1;
  if (start === 0) return [];
  const expected = 'expected …/metrics/job/JOB, and then /NAME/VALUE for each further label';
  if (!/^job(?:(?:@|%40)base64)?$/.test(parts[start] ?? '') || (parts.length - start) % 2 !== 0) {
    throw notUnderstood(`the path lacks a part; ${expected}`);
  }
  const labels: [string, string][] = [];
  for (let at = start; at < parts.length; at += 2) {
    try {
      const [name = '', value = ''] = parts.slice(at, at + 2).map(decodeURIComponent);
      const [, plainName] = /^(.+)@base64$/s.exec(name) ?? [];
      labels.push(plainName === undefined ? [name, value] : [plainName, textOfBase64(value)]);
    } catch {
      throw notUnderstood(`the value of ${parts[at]} in the path can not be decoded`);
    }
  }
  return labels;
}

/** Base64 for URLs, with or without padding. `=` alone is the empty text. */
function textOfBase64(encoded: string): string {
  if (!/^[\w-]*=*$/.test(encoded)) throw new Error('not base64');
  return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(Buffer.from(encoded, 'base64url'));
}
