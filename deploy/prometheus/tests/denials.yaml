# MurmurateDenialSpike. quiet.yaml has more cases in which it must not fire.
rule_files: [../alerts.yaml]
evaluation_interval: 30s

tests:
  - name: denials rise tenfold and stay there
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x90
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0+600x60 42000+6000x29
    alert_rule_test:
      - {alertname: MurmurateDenialSpike, eval_time: 60m, exp_alerts: []}
      - alertname: MurmurateDenialSpike
        eval_time: 62m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, policy: api}
            exp_annotations:
              summary: Denials have risen suddenly.
              description: Policy api of limits denied 12000 requests in two minutes, over three times its usual level.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#denials-rise-suddenly
      - alertname: MurmurateDenialSpike
        eval_time: 66m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, policy: api}
            exp_annotations:
              summary: Denials have risen suddenly.
              description: Policy api of limits denied 12000 requests in two minutes, over three times its usual level.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#denials-rise-suddenly
      - {alertname: MurmurateDenialSpike, eval_time: 75m, exp_alerts: []}

  - name: a short burst follows no denials at all
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x90
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0x10 500x10
    alert_rule_test:
      - {alertname: MurmurateDenialSpike, eval_time: 10m, exp_alerts: []}
      - alertname: MurmurateDenialSpike
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, policy: api}
            exp_annotations:
              summary: Denials have risen suddenly.
              description: Policy api of limits denied 500 requests in two minutes, over three times its usual level.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#denials-rise-suddenly
      - {alertname: MurmurateDenialSpike, eval_time: 15m, exp_alerts: []}

  - name: a burst comes a minute after the first scrape
    interval: 15s
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x20
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0x4 500x15
    alert_rule_test:
      - alertname: MurmurateDenialSpike
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, policy: api}
            exp_annotations:
              summary: Denials have risen suddenly.
              description: Policy api of limits denied 500 requests in two minutes, over three times its usual level.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#denials-rise-suddenly

  - name: a new policy's first sample holds the whole burst
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x90
      - series: murmurate_decisions_total{job="limits", instance="a", policy="old", result="denied", source="owner"}
        values: 0x20
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: _x10 500x10
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="owner"}
        values: _x10 10x10
    alert_rule_test:
      - {alertname: MurmurateDenialSpike, eval_time: 9m, exp_alerts: []}
      - alertname: MurmurateDenialSpike
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, policy: api}
            exp_annotations:
              summary: Denials have risen suddenly.
              description: Policy api of limits denied 500 requests in two minutes, over three times its usual level.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#denials-rise-suddenly
      - {alertname: MurmurateDenialSpike, eval_time: 14m, exp_alerts: []}

  - name: a larger cluster does not hide a smaller one's spike
    interval: 1m
    input_series:
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner", cluster="east"}
        values: 0x10 500x10
      - series: murmurate_decisions_total{job="limits", instance="b", policy="api", result="denied", source="owner", cluster="west"}
        values: 0+60000x20
    alert_rule_test:
      - alertname: MurmurateDenialSpike
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: limits, policy: api, cluster: east}
            exp_annotations:
              summary: Denials have risen suddenly.
              description: Policy api of limits denied 500 requests in two minutes, over three times its usual level.
              runbook_url: https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md#denials-rise-suddenly

  - name: denials double
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x90
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0+600x30 19200+1200x10
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[40m])
        eval_time: 40m
        exp_samples: []

  - name: a few requests are denied
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x90
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0x10 90x10
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: denials stay below 1% of a busy policy
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x90
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0x10 500x10
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="allowed", source="owner"}
        values: 0+600000x21
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: a shadow policy would deny
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x90
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0x20
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="shadow_denied", source="owner"}
        values: 0x10 5000x10
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: a job has been denied every ten minutes from the start
    interval: 1m
    input_series:
      - series: murmurate_ready{job="limits", instance="a"}
        values: 1x60
      - series: murmurate_decisions_total{job="limits", instance="a", policy="api", result="denied", source="owner"}
        values: 0 1000x9 2000x9 3000x9 4000x9 5000x9 6000x9
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[60m])
        eval_time: 60m
        exp_samples: []
