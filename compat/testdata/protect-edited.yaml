# protect.yaml with a renamed limit, a limit that is much lower, and a setting that needs a restart.
cluster: {label: blue}
policies:
  - name: plan
    match: {path: /plan}
    key: [trim(header:X-Customer)]
    protect: true
    limits:
      - {name: burst, algorithm: fixed_window, rate: 2/24h, align: first}
      - {name: credits, algorithm: quota, rate: 100/lifetime}
  - name: trial
    match: {path: /trial}
    limits: [{name: total, algorithm: quota, rate: 5/lifetime}]
