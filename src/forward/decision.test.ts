import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs } from '../base/index.ts';
import { type Blame, blameOf, decide, type RequestAction, type RequestFacts } from './decision.ts';

const responseOf = (status: number, text = '', hasRetryAfter = false) => ({ status, text, hasRetryAfter });

const first: RequestFacts = {
  retriesOn429: true,
  pointsCount: 100,
  targetsCount: 10,
  maySearch: true,
  record: 'none',
  failingMs: 0,
  triesCount: 1,
  proofsCount: 0,
  provenMs: -Infinity,
  areOthersAccepted: undefined,
};
const oneTarget = { targetsCount: 1 };
const oneSample = { targetsCount: 1, pointsCount: 1 };
const probed = { triesCount: 3, proofsCount: 1, provenMs: 0, areOthersAccepted: true };
const proven = { ...probed, triesCount: 5, proofsCount: 3 };
const provenForLong = { ...proven, provenMs: 3 * minuteMs };

test('what a response blames', () => {
  const table: readonly (readonly [Blame, number, string?, boolean?])[] = [
    ['nothing', 200],
    ['nothing', 202, 'replicas did not match'],
    ['setup', 308],
    ['setup', 401, 'out of order'],
    ['setup', 402],
    ['setup', 431],
    ['rate', 429, 'ingestion rate limit exceeded (err-mimir-tenant-max-ingestion-rate)'],
    ['rate', 429, '429 Too Many Requests'],
    ['rate', 429, '', true],
    ['size', 413],
    ['size', 400, 'err-mimir-distributor-max-write-message-size'],
    ['samples', 400, 'out of bounds'],
    ['samples', 400, 'too old sample'],
    ['samples', 400, 'duplicate sample for timestamp'],
    ['samples', 400, 'per-user series limit of 5000 exceeded'],
    ['samples', 400, 'a label is not valid (err-mimir-label-invalid)'],
    ['samples', 409, 'store locally for endpoint a:10901: conflict'],
    ['samples', 429, 'err-mimir-max-active-series', true],
    ['request', 400],
    ['request', 400, 'unsupported path requested: "/out-of-order/write"'],
    ['request', 400, 'Client sent an HTTP request to an HTTPS server.'],
    ['request', 400, 'text format parsing error in line 1: invalid metric name'],
    ['request', 409, 'Conflict'],
    ['request', 422],
    ['receiver', 0],
    ['receiver', 403],
    ['receiver', 429, 'tenant is above active series limit'],
    ['receiver', 500, 'out of order sample'],
  ];
  for (const [blame, ...response] of table) assert.equal(blameOf(responseOf(...response)), blame, `${response}`);
});

test('what follows a response', () => {
  const table: readonly (readonly [RequestAction, number, string, Partial<RequestFacts>])[] = [
    ['done', 204, '', {}],
    ['wait', 404, '', { ...provenForLong, ...oneSample }],

    ['wait', 429, 'rate limit', { ...provenForLong, ...oneSample, record: 'refused' }],
    ['drop', 429, 'rate limit', { retriesOn429: false }],
    ['drop', 429, '', { retriesOn429: false }],
    ['search', 429, 'err-mimir-max-active-series', { retriesOn429: false }],
    ['wait', 503, '', { retriesOn429: false }],

    ['search', 400, 'out of bounds', {}],
    ['search', 400, 'out of bounds', { record: 'suspected' }],
    ['drop', 400, 'out of bounds', oneTarget],
    ['drop', 400, 'out of bounds', { maySearch: false }],
    ['drop', 400, 'out of bounds', { record: 'refused' }],

    ['wait', 400, '', {}],
    ['probe', 400, '', { triesCount: 3 }],
    ['wait', 400, '', { triesCount: 0, areOthersAccepted: false }],
    ['search', 400, '', probed],
    ['confirm', 400, '', { ...probed, ...oneTarget }],
    ['drop', 400, '', { ...proven, ...oneTarget }],
    ['drop', 400, '', { ...proven, maySearch: false }],

    ['halve', 413, '', { maySearch: false }],
    ['wait', 413, '', oneSample],
    ['drop', 413, '', { ...proven, ...oneSample }],
    ['probe', 413, '', { record: 'refused', maySearch: false }],

    ['wait', 500, '', { triesCount: 3 }],
    ['probe', 500, '', { triesCount: 3, failingMs: minuteMs }],
    ['search', 500, '', probed],
    ['halve', 500, '', { ...provenForLong, ...oneTarget }],
    ['wait', 500, '', { ...proven, ...oneSample }],
    ['wait', 500, '', { ...proven, maySearch: false }],
    ['drop', 500, '', { ...provenForLong, ...oneSample }],
    ['drop', 403, '', { ...provenForLong, maySearch: false }],
    ['drop', 500, '', { ...proven, ...oneTarget, record: 'suspected' }],
    ['probe', 500, '', { record: 'refused' }],
    ['drop', 500, '', { ...probed, record: 'refused' }],
  ];
  for (const [action, status, text, facts] of table)
    assert.equal(
      decide(responseOf(status, text), { ...first, ...facts }),
      action,
      JSON.stringify([status, text, facts]),
    );
});

test('no status drops samples by itself, however long it lasts', () => {
  for (let status = 0; status < 600; status++) {
    for (const record of ['none', 'suspected', 'refused'] as const) {
      for (const areOthersAccepted of [undefined, false]) {
        const facts = { ...first, ...provenForLong, ...oneSample, maySearch: false, record, areOthersAccepted };
        assert.notEqual(decide(responseOf(status), facts), 'drop', `${status} ${record}`);
      }
    }
  }
});
