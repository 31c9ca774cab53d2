# Alerts for Timbala itself, for Prometheus or for Timbala. docs/operating/alerts.md says how to load them, and what to do about each.
#
# A node stores its own metrics. If a Prometheus sends them too, they exist twice. So each expression computes within one copy, and ends
# with `max by`: nothing is added up, and both copies give one alert.
#
# Each runbook_url links to the manual that a node serves. If a Prometheus evaluates these rules, $externalURL is the URL of that
# Prometheus, so replace it, with its braces, by the URL of your Timbala.
groups:
  - name: timbala-watchdog
    rules:
      - alert: TimbalaWatchdog
        expr: vector(1)
        labels:
          severity: none
        annotations:
          summary: This alert always fires. If it stops arriving, the alerting pipeline is broken.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalawatchdog'

  - name: timbala-node
    rules:
      - alert: TimbalaNodeDown
        expr: max by (instance) (up{job=~".*timbala.*"} == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot be scraped.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalanodedown'

      - alert: TimbalaNotReady
        expr: max by (instance) (timbala_ready == 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is not ready to serve queries.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalanotready'

      - alert: TimbalaRestarting
        expr: |
          max by (instance) (
            changes(process_start_time_seconds[30m]) > 2
            and on (job, instance) timbala_build_info
          )
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has restarted more than twice in half an hour.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalarestarting'

      - alert: TimbalaInternalError
        # `increase` would miss an error before the first sample.
        expr: |
          max by (instance) (
            timbala_internal_errors_total > 0
            unless timbala_internal_errors_total == timbala_internal_errors_total offset 1h
          )
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has hit a bug in Timbala.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalainternalerror'

      - alert: TimbalaMemoryHigh
        expr: max by (instance) (process_resident_memory_bytes / timbala_memory_limit_bytes > 0.95)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is using over 95 % of its memory limit.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalamemoryhigh'

      - alert: TimbalaThreadDelayed
        expr: max by (instance, thread) (timbala_thread_event_loop_delay_seconds{thread=~"main|ingester|gossip"} > 1)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.thread }} thread of {{ $labels.instance }} is lagging by more than a second.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalathreaddelayed'

      - alert: TimbalaConfigInvalid
        expr: max by (instance) (timbala_config_valid == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The configuration of {{ $labels.instance }} is invalid.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaconfiginvalid'

      - alert: TimbalaWebConfigInvalid
        expr: max by (instance) (timbala_web_config_valid == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has refused its web configuration file, so everyone keeps their previous access.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalawebconfiginvalid'

      - alert: TimbalaSignOnFailing
        expr: max by (instance) (timbala_oidc_provider_up == 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot use its OpenID Connect provider.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalasignonfailing'

      - alert: TimbalaCertificateExpiring
        expr: max by (instance, use) (timbala_certificate_expiring > 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.use }} certificate of {{ $labels.instance }} expires soon, or has expired.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalacertificateexpiring'

      - alert: TimbalaConfigSectionEnded
        expr: max by (instance) (timbala_config_sections_ended > 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The configuration of {{ $labels.instance }} has lost a section, such as its backups or its Alertmanagers.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaconfigsectionended'

      - alert: TimbalaRetentionShortened
        expr: max by (instance) (timbala_retention_shortened > 0)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is about to delete old samples, because its retention was shortened.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaretentionshortened'

  - name: timbala-storage
    rules:
      - alert: TimbalaDiskFull
        expr: max by (instance) (timbala_disk_full == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is full, so the node cannot store new samples.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbaladiskfull'

      - alert: TimbalaDiskFillingUp
        expr: |
          max by (instance) (
            predict_linear(timbala_disk_free_bytes[1d], 4 * 86400) < 0
            and timbala_disk_free_bytes < timbala_parts_bytes + timbala_log_bytes
          )
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within four days.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbaladiskfillingup'

      - alert: TimbalaFlushesFail
        expr: max by (instance) (timbala_head_generations > 3)
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is failing to flush recent samples to data files.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaflushesfail'

      - alert: TimbalaPartDamaged
        expr: max by (instance) (timbala_parts_damaged_total > 0)
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has found a damaged data file.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalapartdamaged'

      - alert: TimbalaRewriteMismatch
        expr: |
          max by (instance) (
            timbala_rewrite_mismatches_total > 0
            unless timbala_rewrite_mismatches_total == timbala_rewrite_mismatches_total offset 1d
          )
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} discarded a newly written data file because it failed verification.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalarewritemismatch'

      - alert: TimbalaSamplesUnflushed
        expr: max by (instance) (timbala_unflushed_samples > 0)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has set aside samples that it could not flush to a data file.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalasamplesunflushed'

  - name: timbala-requests
    rules:
      - alert: TimbalaWritesFail
        expr: |
          max by (instance) (
            rate(timbala_http_requests_total{handler=~"/write|/v1/metrics|/opentelemetry.*|/api/v1/(write|push|otlp/.*|import/.*)", code=~"5..", code!="511"}[2m]) > 0
          )
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot store writes.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalawritesfail'

      - alert: TimbalaSendersRefused
        expr: |
          max by (instance) (
            rate(timbala_http_requests_total{handler=~"/write|/v1/metrics|/opentelemetry.*|/api/v1/(write|push|otlp/.*)", code=~"511|429"}[2m]) > 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is refusing a sender for its credential or tenant.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalasendersrefused'

      - alert: TimbalaWritesRejected
        expr: |
          max by (instance, code) (
            rate(timbala_http_requests_total{handler=~"/write|/v1/metrics|/opentelemetry.*|/api/v1/(write|push|otlp/.*|import/.*)", code=~"4..", code!="429"}[5m]) > 0
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is rejecting writes with HTTP status {{ $labels.code }}.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalawritesrejected'

      - alert: TimbalaSamplesSkipped
        expr: max by (instance, reason) (rate(timbala_rejected_samples_total{reason!="DROPPED"}[5m]) > 0)
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is skipping samples: {{ $labels.reason }}.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalasamplesskipped'

      - alert: TimbalaSamplesConflict
        expr: max by (instance) (rate(timbala_conflicting_samples_total[5m]) > 0)
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is receiving different values for the same series and timestamp.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalasamplesconflict'

      - alert: TimbalaQueriesWait
        expr: max by (instance) (timbala_queries_waiting > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Queries are constantly queued on {{ $labels.instance }}.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaquerieswait'

      - alert: TimbalaQueryWorkerDied
        expr: max by (instance) (increase(timbala_query_worker_respawns_total[15m]) > 0)
        labels:
          severity: warning
        annotations:
          summary: A query has crashed a query worker of {{ $labels.instance }}.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaqueryworkerdied'

      - alert: TimbalaFlood
        expr: max by (instance) (timbala_flooding_metrics > 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} sees a cardinality spike: a metric is gaining series rapidly.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaflood'

      - alert: TimbalaSeriesLimitNear
        expr: max by (instance) (timbala_series_limit_use_ratio > 0.8)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} sees a tenant or a metric above 80 % of its series limit.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaserieslimitnear'

  - name: timbala-cluster
    rules:
      - alert: TimbalaMemberDead
        expr: max by (cluster_id) (timbala_cluster_info and on (instance) timbala_cluster_members_dead > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A member of cluster {{ $labels.cluster_id }} does not respond.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalamemberdead'

      - alert: TimbalaNoNodeToSpare
        expr: |
          max by (cluster_id) (
            timbala_cluster_info
            and on (instance) (timbala_cluster_tolerance < 2 and on (instance) timbala_cluster_members{state="active"} > 1)
          )
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The failure of one more node would affect writes or queries of cluster {{ $labels.cluster_id }}.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalanonodetospare'

      - alert: TimbalaAnswersIncomplete
        expr: max by (instance) (rate(timbala_cluster_read_warned_total[2m]) > 0)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Query results from {{ $labels.instance }} may be incomplete.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaanswersincomplete'

      - alert: TimbalaCopiesMissing
        expr: max by (cluster_id) (timbala_cluster_info and on (instance) timbala_cluster_losses > 0)
        for: 3h
        labels:
          severity: warning
        annotations:
          summary: Cluster {{ $labels.cluster_id }} has not finished re-replicating a lost data directory.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalacopiesmissing'

      - alert: TimbalaRepairStalled
        expr: |
          max by (instance) (
            timbala_cluster_marks_due > 0
            and rate(timbala_cluster_repair_marks_cleared_total[1h]) == 0
          )
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is making no progress on its repair backlog.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalarepairstalled'

      - alert: TimbalaCopiesDiffer
        expr: |
          max by (instance) (
            timbala_cluster_repair_audits_differing_total > 0
            unless timbala_cluster_repair_audits_differing_total == timbala_cluster_repair_audits_differing_total offset 1d
          )
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} and another replica hold different samples, and no outage explains it.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalacopiesdiffer'

      - alert: TimbalaPeerUnreachable
        expr: |
          max by (instance, peer) (
            timbala_peer_connected{class="control"} == 0
            and on (instance) timbala_cluster_members_dead == 0
            and on (instance, peer) label_replace(timbala_cluster_marks_waiting, "peer", "$1", "owner", "(.*)")
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has no connection to {{ $labels.peer }}, which is alive.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalapeerunreachable'

      - alert: TimbalaMemberBusy
        expr: max by (instance) (rate(timbala_peer_appends_refused_total[5m]) > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot keep up with the samples that other members replicate to it.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalamemberbusy'

      - alert: TimbalaClockWrong
        expr: max by (node) (abs(timbala_cluster_clock_offset_seconds) > 10)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.node }} is more than 10 s off.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaclockwrong'

  - name: timbala-rules
    rules:
      - alert: TimbalaRulesFail
        expr: max by (tenant, rule_namespace, rule_group) (timbala_rule_group_failing_rules > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A rule in the rule group {{ $labels.rule_group }} is failing to evaluate.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalarulesfail'

      - alert: TimbalaRulesMissed
        expr: |
          max by (tenant, rule_namespace, rule_group) (
            rate(timbala_rule_slots_missed_total[10m]) > 0
            or rate(timbala_rule_slots_failed_total[10m]) > 0
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The rule group {{ $labels.rule_group }} is missing evaluations.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalarulesmissed'

      - alert: TimbalaAlertsNotSent
        expr: |
          max by (instance, alertmanager) (
            rate(timbala_notifications_errors_total[5m]) > 0
            or rate(timbala_notifications_dropped_total[5m]) > 0
          )
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot send alerts to {{ $labels.alertmanager }}.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaalertsnotsent'

  - name: timbala-backups
    rules:
      - alert: TimbalaBackupTooOld
        expr: max by (instance) (abs(time() - timbala_backup_last_success_seconds) > 2 * timbala_backup_interval_seconds)
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has no complete backup from the last two backup intervals.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalabackuptooold'

      - alert: TimbalaBackupsFail
        expr: max by (instance) (increase(timbala_backup_failures_total[3h]) > 2)
        labels:
          severity: warning
        annotations:
          summary: Creating or pruning backups keeps failing on {{ $labels.instance }}.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalabackupsfail'

      - alert: TimbalaBackupProblem
        expr: max by (instance) (timbala_backup_problems > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Backups of {{ $labels.instance }} succeed, but samples are missing or old backups are not pruned.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalabackupproblem'

      - alert: TimbalaBucketAway
        expr: max by (instance) (timbala_bucket_up == 0)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot read old samples from its bucket.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalabucketaway'

      - alert: TimbalaPartUnavailable
        expr: max by (instance) (timbala_parts_unavailable > 0)
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: 'The bucket has lost old samples of {{ $labels.instance }}.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalapartunavailable'

      - alert: TimbalaBucketWorkFails
        expr: max by (instance) (increase(timbala_bucket_work_failures_total[90m]) > 0)
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot move data files to its bucket, or remove objects.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalabucketworkfails'

  - name: timbala-scraping
    rules:
      - alert: TimbalaScrapesLost
        expr: |-
          max by (instance) (
            increase(timbala_scrapes_dropped_total[10m]) > 0 or increase(timbala_scrapes_total{outcome="missed"}[10m]) > 0
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is missing scrapes, or cannot store their samples.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalascrapeslost'

      - alert: TimbalaDiscoveryFails
        expr: max by (instance, scrape_job) (timbala_scrape_discoveries_failing > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Service discovery for the job {{ $labels.scrape_job }} is failing on {{ $labels.instance }}.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbaladiscoveryfails'

      - alert: TimbalaTargetsDiffer
        expr: max by (scrape_job) (timbala_scrape_members_differing > 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Members have different targets for {{ $labels.scrape_job }}.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalatargetsdiffer'

      - alert: TimbalaOperatorObjectRejected
        expr: max by (kind, object) (timbala_operator_object_rejected)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.object }} is invalid and is being ignored.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaoperatorobjectrejected'

      - alert: TimbalaOperatorConfigInvalid
        expr: max by (instance) (timbala_operator_config_valid == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The configuration from the Prometheus Operator is missing or invalid on {{ $labels.instance }}.
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaoperatorconfiginvalid'

      - alert: TimbalaForwardingDelayed
        expr: max by (instance, remote_name) (timbala_forward_delay_seconds > 120 or timbala_forward_up == 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is behind in forwarding samples.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaforwardingdelayed'

      - alert: TimbalaForwardingRejected
        expr: max by (instance, remote_name) (increase(timbala_forward_samples_total{outcome=~"rejected|invalid|too_old"}[10m]) > 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Samples that {{ $labels.instance }} forwards to {{ $labels.remote_name }} are being rejected or discarded.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaforwardingrejected'

      - alert: TimbalaForwardingGap
        expr: max by (instance, remote_name) (timbala_forward_recent_gaps > 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} may have dropped samples that were meant for {{ $labels.remote_name }}.'
          runbook_url: '{{ $externalURL }}/docs/operating/alerts.md#timbalaforwardinggap'
