policies:
  - name: search
    match: {path: /search}
    key: [header:X-Api-Key | ip]
    limits: [{algorithm: sliding_log, rate: 2/min}]
