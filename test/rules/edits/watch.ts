// Groups for a test to move on real nodes, and the check that nothing shows it.
import assert from 'node:assert/strict';
import { secondMs } from '../../../src/base/index.ts';
import { until } from '../../fixtures/server/node.ts';
import { PrometheusApi } from '../../support/prometheus-api.ts';
import { valuesAt } from '../support.ts';

const group = (name: string, ...rules: object[]) => ({ name, interval: '2s', query_offset: '0s', rules });

export const movingGroups = [
  group('sums', { record: 'moving:sum', expr: 'vector(7)' }),
  group('alerts', { alert: 'MovingAlert', expr: 'vector(1)', for: '1h' }),
] as const;
export const watchingGroup = {
  ...group('watch', { alert: 'MovingWatch', expr: 'moving:sum > 0', for: '1h' }),
  interval: '1s',
};

const watched = '{__name__="moving:sum"} or ALERTS_FOR_STATE{alertname=~"Moving.*"}';

/** `move` may return the address of another node, which is asked from then on. */
export async function watchMove(firstUrl: string, move: () => Promise<string | void>): Promise<void> {
  await until(async () => (await valuesAt(firstUrl, watched)).length === 3, 'the rules run');
  const startMs = Date.now();
  const url = (await move()) ?? firstUrl;
  // By then the old groups have written their stale markers.
  const endMs = Date.now() + 6 * secondMs;
  const isPassed = async (): Promise<boolean> =>
    (await valuesAt(url, `timestamp(moving:sum) > ${endMs / secondMs}`)).length > 0;
  await until(isPassed, 'the rules go on');
  const { data, error } = await new PrometheusApi(url).queryRange({ query: watched, startMs, endMs, stepMs: 20 });
  const found = data?.resultType === 'matrix' ? data.result : assert.fail(error);
  const whole = { stepsCount: Math.floor((endMs - startMs) / 20) + 1, valuesCount: 1 };
  assert.deepEqual(
    found.map(({ values }) => ({
      stepsCount: values.length,
      valuesCount: new Set(values.map(([, value]) => value)).size,
    })),
    [whole, whole, whole],
  );
}
