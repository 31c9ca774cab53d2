// Prometheus's own test scripts for PromQL. They are read from its Go module, which .ci/run downloads.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const version = readFileSync(join(import.meta.dirname, '../../.ci/prometheus-version'), 'utf8').trim();
const goModule = `github.com/prometheus/prometheus@${version}`;
const missing = `Prometheus's test scripts are missing; install Go, and run \`go mod download ${goModule}\``;

const { status, stdout } = spawnSync('go', ['env', 'GOMODCACHE'], { encoding: 'utf8' });
/** The folder of the module. It does not exist if the scripts are missing. */
export const prometheusSource = join(status === 0 ? stdout.trim() : '', goModule);

function readScripts(): Map<string, string> {
  const folder = join(prometheusSource, 'promql/promqltest/testdata');
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const wanted = names.filter((name) => name.endsWith('.test'));
  if (wanted.length === 0 && process.env['TIMBALA_TEST_REQUIRE_PROMQL_SCRIPTS'] === '1') {
    throw new Error(`PROMQL_SCRIPTS_MISSING: ${missing}`);
  }
  return new Map(wanted.map((name) => [name, readFileSync(join(folder, name), 'utf8')]));
}

/** Texts by the name of their file. Empty if they are missing, unless TIMBALA_TEST_REQUIRE_PROMQL_SCRIPTS=1 makes that an error. */
export const promqlScripts: ReadonlyMap<string, string> = readScripts();
export const skipReason = `SKIPPED, NOT PROVED: ${missing}`;
