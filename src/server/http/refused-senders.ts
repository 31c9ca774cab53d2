// How a sender of remote write or OTLP is refused (docs/decisions/0024-log-in.md). An operator can correct a credential, so the
// status must make the sender keep its samples. It must not be one that a load balancer counts against the node.
import type { Refusal } from '../../access/index.ts';
import { otlpRefusal } from '../../api/index.ts';
import { protocolHeader } from '../../model/index.ts';
import type { HttpAnswer, HttpRequest } from '../../ports/index.ts';
import type { NodeRoute } from '../common/route.ts';

/** Prometheus retries every 5xx, but 429 only on request. OTLP exporters retry only 429, 502, 503 and 504. */
const statusByProtocol = { 'remote-write': 511, otlp: 429 } as const;
const retryAfter = { 'retry-after': '5' };

/** A command of Timbala gets the true status, because a person reads it. */
export function refusalAnswer({ senders }: NodeRoute, request: HttpRequest, refusal: Refusal): HttpAnswer {
  const { reason, isOfCredential } = refusal;
  let { answer } = refusal;
  if (!senders || request.header(protocolHeader) !== undefined) return answer;
  if (isOfCredential)
    answer = { ...answer, status: statusByProtocol[senders], headers: { ...answer.headers, ...retryAfter } };
  return senders === 'otlp' ? otlpRefusal(request, answer, reason) : answer;
}
