policies:
  - name: backend
    match: {attribute: [{name: priority}]}
    key: [global]
    limits: [{algorithm: token_bucket, rate: 100/s, burst: 100}]
    tiers:
      by: attr:priority
      sets:
        - {name: high, limits: [{algorithm: token_bucket, rate: 100/s, burst: 100}]}
        - {name: low, limits: [{algorithm: token_bucket, rate: 100/s, burst: 80}]}
