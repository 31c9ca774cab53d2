// `npm run trial -- flood`: five million new series against a limit of 200,000 (flood.ts). The exit status is 1 if a promise is
// broken.
import assert from 'node:assert/strict';
import { findPrometheus } from '../support/servers.ts';
import { runFlood } from './flood.ts';

const prometheus = findPrometheus(2) ?? assert.fail('this needs a Prometheus on PATH or in TIMBALA_TEST_PROMETHEUS');
const lines = await runFlood({ seriesCount: 5_000_000, limit: 200_000 }, prometheus.path);
console.log(lines.join('\n'));
