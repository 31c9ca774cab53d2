// The long tests that `.ci/run` runs after `npm test`, grouped by the harm that they prevent. The list is fixed: nearly every test imports
// most of the product, so a selection by changed files would save little.
//
// A file is here if it prevents much harm for its CPU time, and needs neither a compiled peer nor TIMBALA_TEST_DATA. The whole gate may take
// a third of the time of `.ci/run full`, so a slow file can only replace others.
export const gateFiles = [
  // An acknowledged sample survives a crash, a kill, a damaged file and a disk that was set back.
  'demo/demo.long.test.ts',
  'test/crash/crash.long.test.ts',
  'test/e2e/kill.long.test.ts',
  'test/e2e/set-back.long.test.ts',
  'test/engine/damage-matrix.long.test.ts',
  'test/engine/damage.long.test.ts',
  'test/engine/schedules.long.test.ts',

  // A write is stored as it was sent, or refused.
  'src/wasm/head-registry.long.test.ts',
  'src/wasm/wire-symbols.long.test.ts',
  'src/wasm/wire.long.test.ts',
  'test/e2e/interop.long.test.ts',
  'test/e2e/large-writes.long.test.ts',
  'test/engine/fronts.long.test.ts',
  'test/engine/histograms.long.test.ts',
  'test/engine/ingester.long.test.ts',
  'test/engine/lane-threads.long.test.ts',
  'test/engine/lanes.long.test.ts',
  'test/engine/limits.long.test.ts',
  'test/node/otlp.long.test.ts',

  // A flush, a merge or a copy is proved before its input goes.
  'src/storage/index/series-index.long.test.ts',
  'src/storage/part/part-copy.long.test.ts',
  'src/storage/part/part.long.test.ts',
  'test/engine/piece-copies.long.test.ts',
  'test/engine/pieces.long.test.ts',
  'test/engine/rewrites.long.test.ts',
  'test/engine/writers.long.test.ts',
  'test/integrity/correlated.long.test.ts',
  'test/integrity/old-bugs.long.test.ts',
  'test/integrity/planted-values.long.test.ts',

  // Deletes and retention remove what they should, and nothing else.
  'src/cluster/deletes.long.test.ts',
  'test/engine/corrections.long.test.ts',
  'test/engine/drops.long.test.ts',
  'test/engine/replica-corrections.long.test.ts',
  'test/engine/retention.long.test.ts',
  'test/engine/selector-retention.long.test.ts',
  'test/node/cluster-corrections.long.test.ts',
  'test/node/slow-delete.long.test.ts',

  // Backups, the bucket, imports and exports keep every sample.
  'src/backup/failures.long.test.ts',
  'src/backup/run.long.test.ts',
  'src/backup/schedule.long.test.ts',
  'src/cli/export.long.test.ts',
  'src/cli/import.long.test.ts',
  'src/cli/round-trip.long.test.ts',
  'src/import/head/import-head.long.test.ts',
  'src/import/text/import-text.long.test.ts',
  'test/backups/node.long.test.ts',
  'test/backups/restored-settings.long.test.ts',
  'test/bucket/copies.long.test.ts',
  'test/bucket/local-files.long.test.ts',
  'test/bucket/moves.long.test.ts',

  // Each simulator runs a few seeds, and its written cases.
  'sim/cluster/cases.long.test.ts',
  'sim/cluster/fill.long.test.ts',
  'sim/cluster/retention.long.test.ts',
  'sim/cluster/takeover.long.test.ts',
  'sim/membership.long.test.ts',
  'sim/rules/rules.long.test.ts',
  'sim/scrape/scrape.long.test.ts',
  'test/life/same-each-time.long.test.ts',

  // Members form one cluster, replicate, and repair each other.
  'src/cluster/peers/hostile-peers.long.test.ts',
  'src/cluster/peers/peers.long.test.ts',
  'src/cluster/repair/session.long.test.ts',
  'src/documents/documents.long.test.ts',
  'test/cluster/founding.long.test.ts',
  'test/cluster/sockets.long.test.ts',
  'test/engine/cells.long.test.ts',
  'test/engine/digest-totals.long.test.ts',
  'test/engine/replica-store.long.test.ts',
  'test/engine/replica-threads.long.test.ts',
  'test/node/cluster-damage.long.test.ts',
  'test/node/cluster-histograms.long.test.ts',
  'test/node/cluster-operator.long.test.ts',
  'test/node/cluster-starts.long.test.ts',
  'test/node/cluster-trouble.long.test.ts',
  'test/node/cluster.long.test.ts',
  'test/node/lone-peers.long.test.ts',
  'test/node/wrong-clock.long.test.ts',

  // The data and the members of earlier releases work with this version, and an upgrade can be taken back.
  'src/cluster/placement/placement.long.test.ts',
  'test/backups/releases.long.test.ts',
  'test/cluster/upgrade.long.test.ts',
  'test/e2e/last-release.long.test.ts',
  'test/e2e/rollups.long.test.ts',
  'test/engine/way-back.long.test.ts',
  'test/integrity/last-release.long.test.ts',

  // Nobody reads or changes more than their role and tenant allow, also through a real browser.
  'src/server/access/access.long.test.ts',
  'src/server/routes.long.test.ts',
  'src/storage/ingester/metadata-store.long.test.ts',
  'test/e2e/web-page.long.test.ts',
  'test/interface/log-in.long.test.ts',
  'test/operator/node.long.test.ts',
  'test/tenants/isolation.long.test.ts',
  'test/tenants/node.long.test.ts',

  // Queries pass Prometheus's PromQL scripts, and give the same result however they are split or shortened.
  'test/long-range/aggregations.long.test.ts',
  'test/long-range/cluster.long.test.ts',
  'test/long-range/random-queries.long.test.ts',
  'test/long-range/rollups.long.test.ts',
  'test/long-range/stretches.long.test.ts',
  'test/node/cluster-reads.long.test.ts',
  'test/node/shared-queries.long.test.ts',
  'test/promql/consistency.long.test.ts',
  'test/promql/promqltest.long.test.ts',
  'test/promql/push-down-histograms.long.test.ts',
  'test/promql/push-down.long.test.ts',
  'test/promql/storage.long.test.ts',
  'test/shortcuts/cluster.long.test.ts',
  'test/shortcuts/storage.long.test.ts',
  'test/view/combinations.long.test.ts',
  'test/view/conflicts.long.test.ts',

  // Rules, alerts and scrapes go on through edits, reloads and restarts.
  'test/config/node.long.test.ts',
  'test/rules/backfill.long.test.ts',
  'test/rules/bounds.long.test.ts',
  'test/rules/edits/node.long.test.ts',
  'test/rules/edits/virtual-time.long.test.ts',
  'test/rules/node.long.test.ts',
  'test/rules/replace.long.test.ts',
  'test/rules/sync.long.test.ts',
  'test/scrape/double-scrapes.long.test.ts',
];
