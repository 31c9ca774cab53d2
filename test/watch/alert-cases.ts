// For each alert of deploy/alerts.yml: series that make it fire, and similar ones that must not.

export const instance = 'a:9080';

/** Values by series, in promtool's notation, one a minute. A single number stays for the whole test. */
export type Series = Readonly<Record<string, string>>;

export interface AlertCase {
  /** The labels of the one alert that fires. */
  readonly labels: Readonly<Record<string, string>>;
  readonly bad: Series;
  readonly good: Series;
}

export const alertCases: Readonly<Record<string, AlertCase>> = {
  TimbalaNodeDown: {
    labels: { instance },
    bad: { up: '0' },
    good: { up: '1' },
  },
  TimbalaNotReady: {
    labels: { instance },
    bad: { timbala_ready: '0' },
    good: { timbala_ready: '1' },
  },
  TimbalaRestarting: {
    labels: { instance },
    bad: { process_start_time_seconds: '0+60x30', timbala_build_info: '1' },
    good: { process_start_time_seconds: '0x2 600x2 1200x10', timbala_build_info: '1' },
  },
  TimbalaInternalError: {
    labels: { instance },
    bad: { timbala_internal_errors_total: '0 1x20' },
    good: { timbala_internal_errors_total: '0' },
  },
  TimbalaMemoryHigh: {
    labels: { instance },
    bad: { process_resident_memory_bytes: '96', timbala_memory_limit_bytes: '100' },
    good: { process_resident_memory_bytes: '90', timbala_memory_limit_bytes: '100' },
  },
  TimbalaThreadDelayed: {
    labels: { instance, thread: 'main' },
    bad: { 'timbala_thread_event_loop_delay_seconds{thread="main"}': '2' },
    good: {
      'timbala_thread_event_loop_delay_seconds{thread="main"}': '0.1',
      'timbala_thread_event_loop_delay_seconds{thread="writer"}': '60',
    },
  },
  TimbalaConfigInvalid: {
    labels: { instance },
    bad: { timbala_config_valid: '0' },
    good: { timbala_config_valid: '1' },
  },
  TimbalaWebConfigInvalid: {
    labels: { instance },
    bad: { timbala_web_config_valid: '0' },
    good: { timbala_web_config_valid: '1' },
  },
  TimbalaSignOnFailing: {
    labels: { instance },
    bad: { timbala_oidc_provider_up: '0' },
    good: { timbala_oidc_provider_up: '1' },
  },
  TimbalaCertificateExpiring: {
    labels: { instance, use: 'peer' },
    bad: { 'timbala_certificate_expiring{use="peer"}': '1', 'timbala_certificate_expiring{use="web"}': '0' },
    good: { 'timbala_certificate_expiring{use="peer"}': '0' },
  },
  TimbalaOperatorObjectRejected: {
    labels: { kind: 'Probe', object: 'shop/front' },
    bad: { 'timbala_operator_object_rejected{kind="Probe",object="shop/front"}': '1' },
    good: { timbala_operator_config_valid: '1' },
  },
  TimbalaOperatorConfigInvalid: {
    labels: { instance },
    bad: { timbala_operator_config_valid: '0' },
    good: { timbala_operator_config_valid: '1' },
  },
  TimbalaForwardingDelayed: {
    labels: { instance, remote_name: 'a' },
    bad: { 'timbala_forward_delay_seconds{remote_name="a"}': '300' },
    good: { 'timbala_forward_delay_seconds{remote_name="a"}': '30', timbala_forward_up: '1' },
  },
  TimbalaForwardingRejected: {
    labels: { instance, remote_name: 'a' },
    bad: { 'timbala_forward_samples_total{remote_name="a",outcome="rejected"}': '0+1x60' },
    good: { 'timbala_forward_samples_total{remote_name="a",outcome="filtered"}': '0+1x60' },
  },
  TimbalaForwardingGap: {
    labels: { instance, remote_name: 'a' },
    bad: { 'timbala_forward_recent_gaps{remote_name="a"}': '1' },
    good: { 'timbala_forward_recent_gaps{remote_name="a"}': '0' },
  },
  TimbalaConfigSectionEnded: {
    labels: { instance },
    bad: { timbala_config_sections_ended: '1' },
    good: { timbala_config_sections_ended: '0' },
  },
  TimbalaRetentionShortened: {
    labels: { instance },
    bad: { timbala_retention_shortened: '1' },
    good: { timbala_retention_shortened: '0' },
  },
  TimbalaDiskFull: {
    labels: { instance },
    bad: { timbala_disk_full: '1' },
    good: { timbala_disk_full: '0' },
  },
  TimbalaDiskFillingUp: {
    labels: { instance },
    bad: { timbala_disk_free_bytes: '1000-1x90', timbala_parts_bytes: '5000', timbala_log_bytes: '10' },
    good: { timbala_disk_free_bytes: '1000-1x90', timbala_parts_bytes: '500', timbala_log_bytes: '10' },
  },
  TimbalaFlushesFail: {
    labels: { instance },
    bad: { timbala_head_generations: '4' },
    good: { timbala_head_generations: '3' },
  },
  TimbalaPartDamaged: {
    labels: { instance },
    bad: { timbala_parts_damaged_total: '0 1x10' },
    good: { timbala_parts_damaged_total: '0' },
  },
  TimbalaRewriteMismatch: {
    labels: { instance },
    bad: { timbala_rewrite_mismatches_total: '0 1x10' },
    good: { timbala_rewrite_mismatches_total: '0' },
  },
  TimbalaSamplesUnflushed: {
    labels: { instance },
    bad: { timbala_unflushed_samples: '100' },
    good: { timbala_unflushed_samples: '0' },
  },
  TimbalaWritesFail: {
    labels: { instance },
    bad: { 'timbala_http_requests_total{handler="/api/v1/write",code="503"}': '0+5x30' },
    good: {
      'timbala_http_requests_total{handler="/api/v1/write",code="503"}': '5',
      'timbala_http_requests_total{handler="/api/v1/write",code="204"}': '0+5x30',
      'timbala_http_requests_total{handler="/api/v1/write",code="511"}': '0+5x30',
    },
  },
  TimbalaSendersRefused: {
    labels: { instance },
    bad: { 'timbala_http_requests_total{handler="/api/v1/push",code="511"}': '0+5x30' },
    good: { 'timbala_http_requests_total{handler="/api/v1/query",code="429"}': '0+5x30' },
  },
  TimbalaWritesRejected: {
    labels: { instance, code: '401' },
    bad: { 'timbala_http_requests_total{handler="/api/v1/write",code="401"}': '0+5x30' },
    good: {
      'timbala_http_requests_total{handler="/api/v1/query",code="400"}': '0+5x30',
      'timbala_http_requests_total{handler="/api/v1/otlp/v1/metrics",code="429"}': '0+5x30',
    },
  },
  TimbalaSamplesSkipped: {
    labels: { instance, reason: 'OUT_OF_BOUNDS_OLD' },
    bad: { 'timbala_rejected_samples_total{reason="OUT_OF_BOUNDS_OLD"}': '0+5x50' },
    good: { 'timbala_rejected_samples_total{reason="DROPPED"}': '0+5x50' },
  },
  TimbalaSamplesConflict: {
    labels: { instance },
    bad: { timbala_conflicting_samples_total: '0+5x50' },
    good: { timbala_conflicting_samples_total: '5' },
  },
  TimbalaQueriesWait: {
    labels: { instance },
    bad: { timbala_queries_waiting: '3' },
    good: { timbala_queries_waiting: '3x10 0 3x20' },
  },
  TimbalaQueryWorkerDied: {
    labels: { instance },
    bad: { timbala_query_worker_respawns_total: '0x5 1x5' },
    good: { timbala_query_worker_respawns_total: '1' },
  },
  TimbalaFlood: {
    labels: { instance },
    bad: { timbala_flooding_metrics: '1' },
    good: { timbala_flooding_metrics: '0' },
  },
  TimbalaSeriesLimitNear: {
    labels: { instance },
    bad: { timbala_series_limit_use_ratio: '0.9' },
    good: { timbala_series_limit_use_ratio: '0.8' },
  },
  TimbalaMemberDead: {
    labels: { cluster_id: 'c' },
    bad: { 'timbala_cluster_info{cluster_id="c"}': '1', timbala_cluster_members_dead: '1' },
    good: { 'timbala_cluster_info{cluster_id="c"}': '1', timbala_cluster_members_dead: '0' },
  },
  TimbalaNoNodeToSpare: {
    labels: { cluster_id: 'c' },
    bad: {
      'timbala_cluster_info{cluster_id="c"}': '1',
      timbala_cluster_tolerance: '1',
      'timbala_cluster_members{state="active"}': '3',
    },
    good: {
      'timbala_cluster_info{cluster_id="c"}': '1',
      timbala_cluster_tolerance: '0',
      'timbala_cluster_members{state="active"}': '1',
    },
  },
  TimbalaAnswersIncomplete: {
    labels: { instance },
    bad: { timbala_cluster_read_warned_total: '0+5x30' },
    good: { timbala_cluster_read_warned_total: '5' },
  },
  TimbalaCopiesMissing: {
    labels: { cluster_id: 'c' },
    bad: { 'timbala_cluster_info{cluster_id="c"}': '1', timbala_cluster_losses: '1' },
    good: { 'timbala_cluster_info{cluster_id="c"}': '1', timbala_cluster_losses: '0' },
  },
  TimbalaRepairStalled: {
    labels: { instance },
    bad: { timbala_cluster_marks_due: '9', timbala_cluster_repair_marks_cleared_total: '5' },
    good: { timbala_cluster_marks_due: '9', timbala_cluster_repair_marks_cleared_total: '0+1x400' },
  },
  TimbalaCopiesDiffer: {
    labels: { instance },
    bad: { timbala_cluster_repair_audits_differing_total: '0 1x10' },
    good: { timbala_cluster_repair_audits_differing_total: '0' },
  },
  TimbalaPeerUnreachable: {
    labels: { instance, peer: 'b' },
    bad: {
      'timbala_peer_connected{class="control",peer="b"}': '0',
      timbala_cluster_members_dead: '0',
      'timbala_cluster_marks_waiting{owner="b"}': '0',
    },
    good: {
      'timbala_peer_connected{class="control",peer="removed"}': '0',
      timbala_cluster_members_dead: '0',
      'timbala_cluster_marks_waiting{owner="b"}': '0',
    },
  },
  TimbalaMemberBusy: {
    labels: { instance },
    bad: { timbala_peer_appends_refused_total: '0+5x30' },
    good: { timbala_peer_appends_refused_total: '5' },
  },
  TimbalaClockWrong: {
    labels: { node: 'b' },
    bad: { 'timbala_cluster_clock_offset_seconds{node="b"}': '-11' },
    good: { 'timbala_cluster_clock_offset_seconds{node="b"}': '2' },
  },
  TimbalaRulesFail: {
    labels: { rule_namespace: 'n', rule_group: 'g' },
    bad: { 'timbala_rule_group_failing_rules{rule_namespace="n",rule_group="g"}': '1' },
    good: { 'timbala_rule_group_failing_rules{rule_namespace="n",rule_group="g"}': '0' },
  },
  TimbalaRulesMissed: {
    labels: { rule_namespace: 'n', rule_group: 'g' },
    bad: {
      'timbala_rule_slots_missed_total{rule_namespace="n",rule_group="g"}': '0+1x30',
      'timbala_rule_slots_failed_total{rule_namespace="n",rule_group="g"}': '0',
    },
    good: { 'timbala_rule_slots_missed_total{rule_namespace="n",rule_group="g"}': '5' },
  },
  TimbalaAlertsNotSent: {
    labels: { instance, alertmanager: 'm' },
    bad: { 'timbala_notifications_errors_total{alertmanager="m"}': '0+1x30' },
    good: { 'timbala_notifications_errors_total{alertmanager="m"}': '5' },
  },
  TimbalaBackupTooOld: {
    labels: { instance },
    // First too old, then from the future.
    bad: { timbala_backup_last_success_seconds: '0x30 999999x60', timbala_backup_interval_seconds: '120' },
    good: { timbala_backup_last_success_seconds: '0+60x90', timbala_backup_interval_seconds: '120' },
  },
  TimbalaBackupsFail: {
    labels: { instance },
    bad: { timbala_backup_failures_total: '0 1 2 3x10' },
    good: { timbala_backup_failures_total: '0x3 1x10' },
  },
  TimbalaBackupProblem: {
    labels: { instance },
    bad: { timbala_backup_problems: '1' },
    good: { timbala_backup_problems: '0' },
  },
  TimbalaBucketAway: {
    labels: { instance },
    bad: { timbala_bucket_up: '0' },
    good: { timbala_bucket_up: '1' },
  },
  TimbalaPartUnavailable: {
    labels: { instance },
    bad: { timbala_parts_unavailable: '2' },
    good: { timbala_parts_unavailable: '0' },
  },
  TimbalaBucketWorkFails: {
    labels: { instance },
    bad: { timbala_bucket_work_failures_total: '0 1x59 2x59 3x59' },
    good: { timbala_bucket_work_failures_total: '0 1x179' },
  },
  TimbalaScrapesLost: {
    labels: { instance },
    bad: { 'timbala_scrapes_total{outcome="missed"}': '0+1x60' },
    good: { 'timbala_scrapes_total{outcome="down"}': '0+1x60', timbala_scrapes_dropped_total: '0 1x60' },
  },
  TimbalaDiscoveryFails: {
    labels: { instance, scrape_job: 'pods' },
    bad: { 'timbala_scrape_discoveries_failing{scrape_job="pods"}': '1' },
    good: { 'timbala_scrape_discoveries_failing{scrape_job="pods"}': '0' },
  },
  TimbalaTargetsDiffer: {
    labels: { scrape_job: 'pods' },
    bad: { 'timbala_scrape_members_differing{scrape_job="pods"}': '1' },
    good: { 'timbala_scrape_members_differing{scrape_job="pods"}': '0' },
  },
};
