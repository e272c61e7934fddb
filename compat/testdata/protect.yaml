# The policies for what 5a26f48a added.
policies:
  - name: plan
    match: {path: /plan}
    key: [trim(header:X-Customer)]
    protect: true
    limits:
      - {name: burst, algorithm: fixed_window, rate: 2/24h, align: first}
      - {name: total, algorithm: quota, rate: 100/lifetime}
  - name: trial
    match: {path: /trial}
    limits: [{name: total, algorithm: quota, rate: 50/lifetime}]
