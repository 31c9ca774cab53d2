// Every call of Prometheus's own web interface and of its Go client library, listed from their sources. None may fail,
// because a page that works with Prometheus would then show an error. Calls that change something have their own tests.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { oneSample, postWrite, startTestNode, writeBody } from '../fixtures/server/node.ts';

/** Path with parameters, and the shape of `data`: the names of its fields, or `[]`. */
const calls: readonly (readonly [call: string, data: readonly string[]])[] = [
  ['alertmanagers', ['activeAlertmanagers', 'droppedAlertmanagers']],
  ['alerts', ['alerts']],
  ['features', ['api', 'promql', 'promql_functions', 'promql_operators', 'tsdb']],
  ['format_query?query=up', []],
  ['label/__name__/values?start=1&end=2&match[]=up&limit=10', []],
  ['labels?start=1&end=2&match[]=up&limit=10', []],
  ['metadata?metric=up&limit=10', []],
  ['notifications', []],
  ['parse_query?query=up', []],
  ['query?query=up&time=1&timeout=10s&stats=all&lookback_delta=5m&limit=1', ['result', 'resultType', 'stats']],
  ['query_exemplars?query=up&start=1&end=2', []],
  [
    'query_range?query=up&start=1&end=2&step=1&timeout=10s&stats=all&lookback_delta=5m',
    ['result', 'resultType', 'stats'],
  ],
  ['rules?type=alert&group_limit=10', ['groups']],
  ['scrape_pools', ['scrapePools']],
  ['series?match[]=up&start=1&end=2&limit=10', []],
  [
    'status/buildinfo',
    ['branch', 'buildDate', 'buildUser', 'features', 'goVersion', 'revision', 'timbalaVersion', 'version'],
  ],
  ['status/config', ['yaml']],
  ['status/flags', []],
  [
    'status/runtimeinfo',
    [
      'CWD',
      'GOMAXPROCS',
      'corruptionCount',
      'goroutineCount',
      'hostname',
      'lastConfigTime',
      'reloadConfigSuccess',
      'serverTime',
      'startTime',
      'storageRetention',
    ],
  ],
  [
    'status/tsdb?limit=10',
    [
      'headStats',
      'labelValueCountByLabelName',
      'memoryInBytesByLabelName',
      'seriesCountByLabelValuePair',
      'seriesCountByMetricName',
    ],
  ],
  ['status/self_metrics?metric_name_pattern=timbala_.*', []],
  ['status/tsdb/blocks', ['blocks']],
  ['status/walreplay', ['current', 'max', 'min']],
  ['targets?state=active&scrapePool=a', ['activeTargets', 'droppedTargetCounts', 'droppedTargets']],
  ['targets/metadata?match_target={job="a"}&metric=up&limit=1', []],
];
/** The Go client sends these as a form by POST. */
const posted = ['labels', 'query', 'query_exemplars', 'query_range', 'series', 'format_query', 'parse_query'];

test('no call of Prometheus’s interface or of its Go client fails', async () => {
  const { node, url } = await startTestNode();
  after(() => node.close());
  await node.ready;
  await postWrite(url, writeBody([oneSample({ __name__: 'up' }, Date.now(), 1)]));
  const check = async (call: string, answer: Response, data: readonly string[]): Promise<void> => {
    assert.equal(answer.status, 200, call);
    const envelope = (await answer.json()) as { status: string; data: object };
    assert.equal(envelope.status, 'success', call);
    if (data.length > 0) assert.deepEqual(Object.keys(envelope.data).toSorted(), [...data].toSorted(), call);
  };
  for (const [call, data] of calls) {
    const [path = '', query = ''] = call.split('?');
    await check(call, await fetch(`${url}/api/v1/${call}`), data);
    if (!posted.includes(path)) continue;
    const form = { method: 'POST', body: new URLSearchParams(query) };
    await check(`POST ${call}`, await fetch(`${url}/api/v1/${path}`, form), data);
  }
  // The interface then requests the list instead of a stream.
  assert.equal((await fetch(`${url}/api/v1/notifications/live`)).status, 204);
});
