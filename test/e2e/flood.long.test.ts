// `npm run trial -- flood` at a small size.
import { test } from 'node:test';
import { findPrometheus } from '../support/servers.ts';
import { runFlood } from './flood.ts';

test('three nodes hold a limit against a flood that moves, and Prometheus beside it loses nothing', async (t) => {
  const prometheus = findPrometheus(2);
  if (!prometheus) return t.skip('SKIPPED, NOT PROVED: no Prometheus on PATH or in TIMBALA_TEST_PROMETHEUS');
  await runFlood({ seriesCount: 200_000, limit: 20_000 }, prometheus.path);
});
