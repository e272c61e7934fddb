# Alerts about how checks are decided.
rule_files: [../alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a policy fails closed
    interval: 1m
    input_series:
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="owner"}
        values: 0+900x20
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="error", source="fail_closed"}
        values: 0x5 100+100x10
      - series: murmurate_decisions_total{job="other", instance="a", policy="api", result="allowed", source="owner"}
        values: 0+900000x20
    alert_rule_test:
      - {alertname: MurmurateFailingClosed, eval_time: 7m, exp_alerts: []}
      - alertname: MurmurateFailingClosed
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: limits, policy: api}
            exp_annotations:
              summary: Requests are refused because they cannot be counted.
              description: Policy api of limits refuses 10% of its checks with an error.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#checks-get-503
      - {alertname: MurmurateFailingOpen, eval_time: 8m, exp_alerts: []}

  - name: a policy fails open
    interval: 1m
    input_series:
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="owner"}
        values: 0+900x20
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="fail_open"}
        values: 0x5 100+100x10
      - series: murmurate_decisions_total{job="limits", instance="a", policy="busy", result="allowed", source="owner"}
        values: 0+900000x20
    alert_rule_test:
      - {alertname: MurmurateFailingOpen, eval_time: 7m, exp_alerts: []}
      - alertname: MurmurateFailingOpen
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, policy: api}
            exp_annotations:
              summary: Requests are admitted without being counted.
              description: Policy api of limits admits 10% of its checks uncounted.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#limits-are-approximate
      - {alertname: MurmurateFailingClosed, eval_time: 8m, exp_alerts: []}

  - name: a node cannot reach an owner
    interval: 1m
    input_series:
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="owner"}
        values: 0+900x20
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="share"}
        values: 0x5 100+100x10
      - series: murmurate_running_on_share{job="limits", instance="a"}
        values: 0x5 1x10
    alert_rule_test:
      - {alertname: MurmurateRunningOnShare, eval_time: 7m, exp_alerts: []}
      - alertname: MurmurateRunningOnShare
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: A node decides from its share of the limits.
              description: a decides 10% of its checks without the owner of the key.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#limits-are-approximate

  - name: a busy node has a few late answers
    interval: 1m
    input_series:
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="owner"}
        values: 0+900000x20
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="share"}
        values: 0+10x20
      - series: murmurate_running_on_share{job="limits", instance="a"}
        values: 1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: one node is slow, one is fast and one is almost idle
    interval: 1m
    input_series:
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="a", le="0.025"}
        values: 0+900x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="a", le="0.05"}
        values: 0+1000x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="a", le="+Inf"}
        values: 0+1000x10
      - series: murmurate_decision_duration_seconds_count{job="limits", instance="a"}
        values: 0+1000x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="b", le="0.025"}
        values: 0+999x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="b", le="0.05"}
        values: 0+1000x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="b", le="+Inf"}
        values: 0+1000x10
      - series: murmurate_decision_duration_seconds_count{job="limits", instance="b"}
        values: 0+1000x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="c", le="0.025"}
        values: 0x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="c", le="0.05"}
        values: 0+2x10
      - series: murmurate_decision_duration_seconds_bucket{job="limits", instance="c", le="+Inf"}
        values: 0+2x10
      - series: murmurate_decision_duration_seconds_count{job="limits", instance="c"}
        values: 0+2x10
    alert_rule_test:
      - {alertname: MurmurateSlowDecisions, eval_time: 5m, exp_alerts: []}
      - alertname: MurmurateSlowDecisions
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: Decisions are slow.
              description: The 99th percentile of decision time on a is 47.5ms.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#checks-are-slow

  - name: a keeps refusing checks, and b has one spike
    interval: 30s
    input_series:
      - series: murmurate_queue_refused_checks_total{job="limits", instance="a"}
        values: 0x10 300+300x20
      - series: murmurate_queue_refused_checks_total{job="limits", instance="b"}
        values: 0x10 9000x20
    alert_rule_test:
      - {alertname: MurmurateOverloaded, eval_time: 7m, exp_alerts: []}
      - alertname: MurmurateOverloaded
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, instance: a}
            exp_annotations:
              summary: A node gets more checks than it can decide.
              description: a refuses 10 checks a second.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#checks-are-slow
