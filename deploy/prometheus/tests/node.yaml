# Alerts about one node.
rule_files: [../alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a node stops answering, and so does another program
    interval: 1m
    input_series:
      - series: up{job="limits", instance="a"}
        values: 1x4 0x20
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x4 stale
      - series: up{job="database", instance="b"}
        values: 1x4 0x20
    alert_rule_test:
      - {alertname: MurmurateScrapeFailing, eval_time: 14m, exp_alerts: []}
      - alertname: MurmurateScrapeFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: Prometheus cannot scrape a node.
              description: a is down, or refuses Prometheus.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready

  - name: a node has never accepted the token
    interval: 1m
    input_series:
      - series: up{job="murmurate", instance="a"}
        values: 0x20
    alert_rule_test:
      - alertname: MurmurateScrapeFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: murmurate, instance: a}
            exp_annotations:
              summary: Prometheus cannot scrape a node.
              description: a is down, or refuses Prometheus.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready

  - name: a node cannot join
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 0x10
      - series: murmurate_ready{job="limits", instance="b"}
        values: 1x10
    alert_rule_test:
      - {alertname: MurmurateNodeNotReady, eval_time: 4m, exp_alerts: []}
      - alertname: MurmurateNodeNotReady
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: A node is running but not ready.
              description: a has not joined the cluster, or has not finished leaving it.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready
      - {alertname: MurmurateClusterDown, eval_time: 5m, exp_alerts: []}

  - name: a disk fails and recovers
    interval: 1m
    input_series:
      - series: murmurate_disk_failing{job="limits", instance="a"}
        values: 0x4 1x4 0x4
      - series: murmurate_disk_errors_total{job="limits", instance="a"}
        values: 0x4 7x9
    alert_rule_test:
      - {alertname: MurmurateDiskFailing, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateDiskFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: limits, instance: a}
            exp_annotations:
              summary: A node cannot use its data directory.
              description: The data directory of a is failing, so quota checks can be refused.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-disk-is-failing
      - {alertname: MurmurateDiskFailing, eval_time: 10m, exp_alerts: []}

  - name: a disk fails between scrapes
    interval: 15s
    input_series:
      - series: murmurate_disk_failing{job="limits", instance="a"}
        values: 0x20
      - series: murmurate_disk_errors_total{job="limits", instance="a"}
        values: 0x4 1+1x15
    alert_rule_test:
      - alertname: MurmurateDiskFailing
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: limits, instance: a}
            exp_annotations:
              summary: A node cannot use its data directory.
              description: The data directory of a is failing, so quota checks can be refused.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-disk-is-failing

  - name: a standby falls behind
    interval: 1m
    input_series:
      - series: murmurate_replication_lag_seconds{job="limits", instance="a"}
        values: 0.02x4 5x5
    alert_rule_test:
      - {alertname: MurmurateReplicationLag, eval_time: 6m, exp_alerts: []}
      - alertname: MurmurateReplicationLag
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: Replication is behind.
              description: A standby of a is 5s behind.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#counters-are-not-copied-or-moved

  - name: a standby never gets its copy
    interval: 1m
    input_series:
      - series: murmurate_unsynced_partitions{job="limits", instance="a"}
        values: 0 40x15
    alert_rule_test:
      - {alertname: MurmurateReplicasMissing, eval_time: 10m, exp_alerts: []}
      - alertname: MurmurateReplicasMissing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: Counters have no current replica.
              description: 40 partitions of a would lose their counters if it crashed.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#counters-are-not-copied-or-moved

  - name: a handoff never ends
    interval: 1m
    input_series:
      - series: murmurate_handoff_pending_partitions{job="limits", instance="a", direction="in"}
        values: 0 40x15
      - series: murmurate_handoff_pending_partitions{job="limits", instance="a", direction="out"}
        values: 0x16
    alert_rule_test:
      - {alertname: MurmurateHandoffStuck, eval_time: 10m, exp_alerts: []}
      - alertname: MurmurateHandoffStuck
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: Counters are not moving to their new owner.
              description: a has yet to send or receive 40 partitions.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#counters-are-not-copied-or-moved

  - name: the tables fill up
    interval: 1m
    input_series:
      - series: murmurate_table_fill_ratio{job="limits", instance="a", table="owned"}
        values: 0.8x4 0.95x5
      - series: murmurate_table_fill_ratio{job="limits", instance="a", table="replicas"}
        values: 0.8x4 0.92x5
    alert_rule_test:
      - {alertname: MurmurateTableAlmostFull, eval_time: 6m, exp_alerts: []}
      - alertname: MurmurateTableAlmostFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: A node is running out of room for counters.
              description: a holds 95% of limiter.max_keys.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-full

  - name: a flood of keys begins and ends
    interval: 1m
    input_series:
      - series: murmurate_forgotten_counters_total{job="limits", instance="a", policy="api"}
        values: 0x4 1000 2000x10
      - series: murmurate_forgotten_counters_total{job="limits", instance="a", policy="login"}
        values: 0x16
    alert_rule_test:
      - {alertname: MurmurateForgettingCounters, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateForgettingCounters
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a, policy: api}
            exp_annotations:
              summary: A full node forgets counters to make room for new keys.
              description: a has too many keys of the policy api.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-full
      - {alertname: MurmurateForgettingCounters, eval_time: 12m, exp_alerts: []}

  - name: a reload fails and is corrected
    interval: 1m
    input_series:
      - series: murmurate_config_last_reload_successful{job="limits", instance="a"}
        values: 1x4 0x4 1x4
    alert_rule_test:
      - {alertname: MurmurateReloadFailed, eval_time: 6m, exp_alerts: []}
      - alertname: MurmurateReloadFailed
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: A node has rejected its configuration.
              description: a runs on its previous configuration, and may not start again.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-change-to-the-configuration-has-no-effect
      - {alertname: MurmurateReloadFailed, eval_time: 10m, exp_alerts: []}

  - name: a certificate has a week and five minutes left, and is renewed
    interval: 1m
    input_series:
      - series: murmurate_certificate_expiry_timestamp_seconds{job="limits", instance="a", certificate="http"}
        values: 605100x14 7776000x5
    alert_rule_test:
      - {alertname: MurmurateCertificateExpiresSoon, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateCertificateExpiresSoon
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, certificate: http, instance: a}
            exp_annotations:
              summary: A certificate expires within a week.
              description: The http certificate of a expires in 6d 23h 55m 0s.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-certificate-expires
      - {alertname: MurmurateCertificateExpiring, eval_time: 10m, exp_alerts: []}
      - {alertname: MurmurateCertificateExpiresSoon, eval_time: 15m, exp_alerts: []}

  - name: a certificate expires
    interval: 1m
    input_series:
      - series: murmurate_certificate_expiry_timestamp_seconds{job="limits", instance="a", certificate="peer"}
        values: 300x10
    alert_rule_test:
      - alertname: MurmurateCertificateExpiring
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: limits, certificate: peer, instance: a}
            exp_annotations:
              summary: A certificate expires within a day, or has expired.
              description: Renew the peer certificate of a now.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-certificate-expires
      - {alertname: MurmurateCertificateExpiresSoon, eval_time: 10m, exp_alerts: []}

  - name: the key set cannot be fetched
    interval: 1m
    input_series:
      - series: murmurate_jwks_failing{job="limits", instance="a"}
        values: 0 1x10
    alert_rule_test:
      - {alertname: MurmurateJWKSFailing, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateJWKSFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: A node cannot fetch the keys that verify tokens.
              description: a cannot fetch http.jwt.jwks_url.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#jwts-cannot-be-verified

  - name: webhook events are overdue on a, dropped on b, and delivered after retries on c
    interval: 1m
    input_series:
      - series: murmurate_webhook_oldest_event_age_seconds{job="limits", instance="a"}
        values: 0+60x20
      - series: murmurate_webhook_events_total{job="limits", instance="b", result="dropped"}
        values: 0x10 3x10
      - series: murmurate_webhook_oldest_event_age_seconds{job="limits", instance="c"}
        values: 0+60x12 0x8
      - series: murmurate_webhook_events_total{job="limits", instance="c", result="delivered"}
        values: 0+1x20
    alert_rule_test:
      - {alertname: MurmurateWebhookFailing, eval_time: 15m, exp_alerts: []}
      - alertname: MurmurateWebhookFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: A node cannot deliver threshold events.
              description: a has events for webhook.url that are overdue or were dropped.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#webhooks-are-late
          - exp_labels: {severity: warning, job: limits, instance: b}
            exp_annotations:
              summary: A node cannot deliver threshold events.
              description: b has events for webhook.url that are overdue or were dropped.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#webhooks-are-late
