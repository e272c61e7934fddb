# Alerts about a whole cluster. Most cases add a healthy second cluster, which must not matter.
rule_files: [../alerts.yaml]
evaluation_interval: 1m

tests:
  - name: every target disappears
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x4 stale
      - series: murmurate_ready{job="other", instance="a"}
        values: 1x10
    alert_rule_test:
      - {alertname: MurmurateClusterDown, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateClusterDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: limits}
            exp_annotations:
              summary: No node is ready.
              description: No node of limits is both ready and reachable by Prometheus.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready

  - name: no node is ready
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a", cluster="east"}
        values: 1x4 0x5
      - series: murmurate_ready{job="limits", instance="b", cluster="west"}
        values: 1x10
    alert_rule_test:
      - alertname: MurmurateClusterDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: limits, cluster: east}
            exp_annotations:
              summary: No node is ready.
              description: No node of limits is both ready and reachable by Prometheus.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-not-ready

  - name: a node is killed, and evicted five minutes later
    interval: 1m
    input_series:
      - series: murmurate_cluster_unreachable_members{job="limits", instance="a", namespace="prod"}
        values: 0x4 1x4 0x4
      - series: murmurate_cluster_unreachable_members{job="limits", instance="b", namespace="prod"}
        values: 0x4 1x4 0x4
      - series: murmurate_cluster_unreachable_members{job="limits", instance="c", namespace="test"}
        values: 0x14
    alert_rule_test:
      - {alertname: MurmurateNodeUnreachable, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateNodeUnreachable
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, namespace: prod}
            exp_annotations:
              summary: A node has crashed or is cut off.
              description: Nodes of limits cannot reach 1 of their peers.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-down
      - {alertname: MurmurateNodeUnreachable, eval_time: 10m, exp_alerts: []}

  - name: a node crashes three times
    interval: 1m
    input_series:
      - series: murmurate_cluster_members_lost_total{job="limits", instance="a"}
        values: 0x15 1x2 2x2 3x20
      - series: murmurate_cluster_members_lost_total{job="limits", instance="b"}
        values: 0x15 1x2 2x2 3x20
    alert_rule_test:
      - {alertname: MurmurateNodesFlapping, eval_time: 21m, exp_alerts: []}
      - alertname: MurmurateNodesFlapping
        eval_time: 23m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits}
            exp_annotations:
              summary: Nodes keep crashing or stalling.
              description: limits has lost contact with a node three times or more in 15 minutes.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-is-down
      - {alertname: MurmurateNodesFlapping, eval_time: 40m, exp_alerts: []}

  - name: one node is cut off
    interval: 1m
    input_series:
      - series: murmurate_cluster_majority{job="limits", instance="a"}
        values: 1x4 0x5
      - series: murmurate_cluster_majority{job="limits", instance="b"}
        values: 1x10
    alert_rule_test:
      - {alertname: MurmurateNoMajority, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateNoMajority
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: limits, instance: a}
            exp_annotations:
              summary: A node cannot reach a majority of the cluster.
              description: a has no majority, so quota checks fail and other limits are not exact.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-node-has-no-majority

  - name: one of three nodes never joins
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x10
      - series: murmurate_ready{job="limits", instance="b"}
        values: 1x10
      - series: murmurate_ready{job="limits", instance="c"}
        values: 1x10
      - series: murmurate_cluster_members{job="limits", instance="a", state="active"}
        values: 2x10
      - series: murmurate_cluster_members{job="limits", instance="b", state="active"}
        values: 2x10
      - series: murmurate_cluster_members{job="limits", instance="c", state="active"}
        values: 1x10
      - series: murmurate_cluster_members{job="other", instance="a", state="active"}
        values: 5x10
    alert_rule_test:
      - {alertname: MurmurateClusterSplit, eval_time: 4m, exp_alerts: []}
      - alertname: MurmurateClusterSplit
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits}
            exp_annotations:
              summary: Nodes run as separate clusters.
              description: The 3 ready nodes of limits are not all in one cluster, so clients can get a limit several times.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#nodes-do-not-join

  - name: a rollout stops halfway
    interval: 1m
    input_series:
      - series: murmurate_cluster_config_mismatch_members{job="limits", instance="a"}
        values: 0 2x20
      - series: murmurate_cluster_config_mismatch_members{job="limits", instance="b"}
        values: 0 1x20
    alert_rule_test:
      - {alertname: MurmurateConfigMismatch, eval_time: 15m, exp_alerts: []}
      - alertname: MurmurateConfigMismatch
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits}
            exp_annotations:
              summary: Nodes have different policies.
              description: Nodes of limits apply different limits to the same counters.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-change-to-the-configuration-has-no-effect

  - name: a clock drifts
    interval: 1m
    input_series:
      - series: murmurate_clock_skew_seconds{job="limits", instance="a"}
        values: 0.9x4 3x5
      - series: murmurate_clock_skew_seconds{job="limits", instance="b"}
        values: 0.9x4 3x5
    alert_rule_test:
      - {alertname: MurmurateClockSkew, eval_time: 6m, exp_alerts: []}
      - alertname: MurmurateClockSkew
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits}
            exp_annotations:
              summary: A clock or the time for windows is wrong.
              description: The clock of a node of limits is 3s from another node's, or from the time for windows.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-clock-is-wrong

  - name: a single node has been suspended
    interval: 1m
    input_series:
      - series: murmurate_clock_skew_seconds{job="limits", instance="a"}
        values: 0x4 28800x5
    alert_rule_test:
      - {alertname: MurmurateClockSkew, eval_time: 6m, exp_alerts: []}
      - alertname: MurmurateClockSkew
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits}
            exp_annotations:
              summary: A clock or the time for windows is wrong.
              description: The clock of a node of limits is 8h 0m 0s from another node's, or from the time for windows.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#a-clock-is-wrong
