policies:
  - name: search
    match: {path: /search}
    key: [header:X-Api-Key | ip]
    limits: [{algorithm: sliding_log, rate: 2/h}]
    tiers: {by: "header:X-Plan", sets: [{name: pro, limits: [{algorithm: sliding_log, rate: 20/h}]}]}
    overrides: [{key: leaked, blocked: true}]
    exempt: [{header: [{name: X-Internal, value: "1"}]}]
  - name: uploads
    match: {path: /uploads}
    key: [header:X-Api-Key]
    limits:
      - {name: slots, algorithm: concurrency, count: 1, ttl: 5m}
      - {name: month, algorithm: quota, rate: 10G/month, unit: bytes}
  - name: default
    match: {path: /other}
    limits: [{algorithm: token_bucket, rate: 100/h}]
