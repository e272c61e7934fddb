# Alerts for Murmurate. docs/troubleshooting.md explains each, and tests/ has their
# tests: promtool test rules deploy/prometheus/tests/*.yaml
#
# Targets with the same cluster, namespace and job labels are taken to be one cluster.
# Only job has to be present. Scrape and evaluate at least once a minute.
groups:
  - name: murmurate-cluster
    rules:
      - alert: MurmurateClusterDown
        expr: |
          group by (cluster, namespace, job) (last_over_time(murmurate_ready[1h]))
          unless group by (cluster, namespace, job) (murmurate_ready == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node is ready.
          description: No node of {{ $labels.job }} is both ready and reachable by Prometheus.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready

      # The other nodes report this, so it also fires if the dead node's target is gone.
      # Keep `for` well below cluster.evict_after, which ends the condition.
      - alert: MurmurateNodeUnreachable
        expr: max by (cluster, namespace, job) (murmurate_cluster_unreachable_members) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A node has crashed or is cut off.
          description: Nodes of {{ $labels.job }} cannot reach {{ $value }} of their peers.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-down

      # 2.5 stands for three, because increase() extrapolates.
      - alert: MurmurateNodesFlapping
        expr: max by (cluster, namespace, job) (increase(murmurate_cluster_members_lost_total[15m])) > 2.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Nodes keep crashing or stalling.
          description: '{{ $labels.job }} has lost contact with a node three times or more in 15 minutes.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-down

      - alert: MurmurateNoMajority
        expr: murmurate_cluster_majority == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A node cannot reach a majority of the cluster.
          description: '{{ $labels.instance }} has no majority, so quota checks fail and other limits are not exact.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-has-no-majority

      # More nodes are ready than any of them knows of.
      - alert: MurmurateClusterSplit
        expr: |
          count by (cluster, namespace, job) (murmurate_ready == 1)
            > max by (cluster, namespace, job) (murmurate_cluster_members{state="active"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Nodes run as separate clusters.
          description: The {{ $value }} ready nodes of {{ $labels.job }} are not all in one cluster, so clients can get a limit several times.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#nodes-do-not-join

      # Policies differ during every rollout. Keep `for` above the time that one takes.
      - alert: MurmurateConfigMismatch
        expr: max by (cluster, namespace, job) (murmurate_cluster_config_mismatch_members) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Nodes have different policies.
          description: Nodes of {{ $labels.job }} apply different limits to the same counters.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-change-to-the-configuration-has-no-effect

      - alert: MurmurateClockSkew
        expr: max by (cluster, namespace, job) (murmurate_clock_skew_seconds) > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A clock or the time for windows is wrong.
          description: The clock of a node of {{ $labels.job }} is {{ $value | humanizeDuration }} from another node's, or from the time for windows.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-clock-is-wrong

  - name: murmurate-decisions
    rules:
      # Denials in two minutes. increase() misses the first value of a series, so a
      # series that has just appeared on a known node counts in full.
      - record: job_policy:murmurate_denied_decisions:increase2m
        expr: |
          sum by (cluster, namespace, job, policy) (
            (
              murmurate_decisions_total{result="denied"}
              unless murmurate_decisions_total{result="denied"} offset 2m
              and ignoring (policy, result, source) murmurate_ready offset 2m
            )
            or increase(murmurate_decisions_total{result="denied"}[2m])
          )

      - alert: MurmurateDenialSpike
        expr: |
          job_policy:murmurate_denied_decisions:increase2m > 100
          unless job_policy:murmurate_denied_decisions:increase2m
            <= 0.01 * sum by (cluster, namespace, job, policy) (increase(murmurate_decisions_total[2m]))
          # The usual level is the last hour's 90th percentile, which includes regular bursts.
          unless job_policy:murmurate_denied_decisions:increase2m
            <= 3 * quantile_over_time(0.9, job_policy:murmurate_denied_decisions:increase2m[1h] offset 2m)
          # A policy without history starts from zero, but a cluster without history does not.
          and on (cluster, namespace, job) present_over_time(job_policy:murmurate_denied_decisions:increase2m[1h] offset 2m)
          # The first two minutes of history understate any level above zero.
          unless (
            max_over_time(job_policy:murmurate_denied_decisions:increase2m[1h] offset 2m) > 0
            unless on (cluster, namespace, job) present_over_time(job_policy:murmurate_denied_decisions:increase2m[1h] offset 4m)
          )
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Denials have risen suddenly.
          description: Policy {{ $labels.policy }} of {{ $labels.job }} denied {{ $value | printf "%.0f" }} requests in two minutes, over three times its usual level.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#denials-rise-suddenly

      # Here and in the next rule, `for` is as long as the range, so that the brief
      # errors of one failover do not fire the alert.
      - alert: MurmurateFailingClosed
        expr: |
          sum by (cluster, namespace, job, policy) (rate(murmurate_decisions_total{source="fail_closed", result="error"}[2m]))
            / sum by (cluster, namespace, job, policy) (rate(murmurate_decisions_total[2m]))
            > 0.01
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Requests are refused because they cannot be counted.
          description: Policy {{ $labels.policy }} of {{ $labels.job }} refuses {{ $value | humanizePercentage }} of its checks with an error.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#checks-get-503

      - alert: MurmurateFailingOpen
        expr: |
          sum by (cluster, namespace, job, policy) (rate(murmurate_decisions_total{source="fail_open"}[2m]))
            / sum by (cluster, namespace, job, policy) (rate(murmurate_decisions_total[2m]))
            > 0.01
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Requests are admitted without being counted.
          description: Policy {{ $labels.policy }} of {{ $labels.job }} admits {{ $value | humanizePercentage }} of its checks uncounted.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#limits-are-approximate

      - alert: MurmurateRunningOnShare
        expr: |
          sum without (policy, result, source) (rate(murmurate_decisions_total{source="share"}[2m]))
            / sum without (policy, result, source) (rate(murmurate_decisions_total[2m]))
            > 0.01
          and murmurate_running_on_share == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A node decides from its share of the limits.
          description: '{{ $labels.instance }} decides {{ $value | humanizePercentage }} of its checks without the owner of the key.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#limits-are-approximate

      - alert: MurmurateOverloaded
        expr: rate(murmurate_queue_refused_checks_total[2m]) > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A node gets more checks than it can decide.
          description: '{{ $labels.instance }} refuses {{ $value | humanize }} checks a second.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#checks-are-slow

      - alert: MurmurateSlowDecisions
        expr: |
          histogram_quantile(0.99, rate(murmurate_decision_duration_seconds_bucket[2m])) > 0.025
          and rate(murmurate_decision_duration_seconds_count[2m]) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Decisions are slow.
          description: The 99th percentile of decision time on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#checks-are-slow

  - name: murmurate-node
    rules:
      # A target counts as a node if it was one in the last day. The job's name matters
      # only for a target that has never answered, as with a wrong token.
      - alert: MurmurateScrapeFailing
        expr: |
          up == 0
          and (last_over_time(murmurate_ready[1d]) or up{job=~".*murmurate.*"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape a node.
          description: '{{ $labels.instance }} is down, or refuses Prometheus.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready

      - alert: MurmurateNodeNotReady
        expr: murmurate_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node is running but not ready.
          description: '{{ $labels.instance }} has not joined the cluster, or has not finished leaving it.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready

      # The counter catches a disk that fails between scrapes.
      - alert: MurmurateDiskFailing
        expr: |
          murmurate_disk_failing == 1
          or increase(murmurate_disk_errors_total[1m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A node cannot use its data directory.
          description: The data directory of {{ $labels.instance }} is failing, so quota checks can be refused.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-disk-is-failing

      - alert: MurmurateReplicationLag
        expr: murmurate_replication_lag_seconds > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Replication is behind.
          description: A standby of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#counters-are-not-copied-or-moved

      - alert: MurmurateReplicasMissing
        expr: murmurate_unsynced_partitions > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Counters have no current replica.
          description: '{{ $value }} partitions of {{ $labels.instance }} would lose their counters if it crashed.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#counters-are-not-copied-or-moved

      - alert: MurmurateHandoffStuck
        expr: sum without (direction) (murmurate_handoff_pending_partitions) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Counters are not moving to their new owner.
          description: '{{ $labels.instance }} has yet to send or receive {{ $value }} partitions.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#counters-are-not-copied-or-moved

      - alert: MurmurateTableAlmostFull
        expr: max without (table) (murmurate_table_fill_ratio) > 0.9
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A node is running out of room for counters.
          description: '{{ $labels.instance }} holds {{ $value | humanizePercentage }} of limiter.max_keys.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-full

      - alert: MurmurateForgettingCounters
        expr: increase(murmurate_forgotten_counters_total[5m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A full node forgets counters to make room for new keys.
          description: '{{ $labels.instance }} has too many keys of the policy {{ $labels.policy }}.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-full

      - alert: MurmurateReloadFailed
        expr: murmurate_config_last_reload_successful == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A node has rejected its configuration.
          description: '{{ $labels.instance }} runs on its previous configuration, and may not start again.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-change-to-the-configuration-has-no-effect

      # Lower this rule's threshold and the next one's if your certificates are short-lived.
      - alert: MurmurateCertificateExpiresSoon
        expr: murmurate_certificate_expiry_timestamp_seconds - time() < 7 * 86400 >= 86400
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A certificate expires within a week.
          description: The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-certificate-expires

      - alert: MurmurateCertificateExpiring
        expr: murmurate_certificate_expiry_timestamp_seconds - time() < 86400
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A certificate expires within a day, or has expired.
          description: Renew the {{ $labels.certificate }} certificate of {{ $labels.instance }} now.
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-certificate-expires

      - alert: MurmurateJWKSFailing
        expr: murmurate_jwks_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node cannot fetch the keys that verify tokens.
          description: '{{ $labels.instance }} cannot fetch http.jwt.jwks_url.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#jwts-cannot-be-verified

      - alert: MurmurateWebhookFailing
        expr: >-
          murmurate_webhook_oldest_event_age_seconds > 600
          or sum without (result) (increase(murmurate_webhook_events_total{result!="delivered"}[30m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node cannot deliver threshold events.
          description: '{{ $labels.instance }} has events for webhook.url that are overdue or were dropped.'
          runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#webhooks-are-late
