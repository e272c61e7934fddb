policies:
  - name: search
    match: {path: /search}
    key: [header:X-Api-Key | ip]
    limits: [{algorithm: sliding_log, rate: 3/24h}]
    tiers: {by: "header:X-Plan", sets: [{name: pro, limits: [{algorithm: sliding_log, rate: 20/24h}]}]}
    overrides: [{key: leaked, blocked: true}]
    exempt: [{header: [{name: X-Internal, value: "1"}]}]
    deny: {body: '{"policy": "{{policy}}"}', content_type: application/json}
  - name: uploads
    match: {path: /uploads}
    key: [header:X-Api-Key]
    limits:
      - {name: slots, algorithm: concurrency, count: 1, ttl: 5m}
      - {name: year, algorithm: quota, rate: 1000/year, unit: bytes}
  - name: login
    match: {path: /login}
    limits: [{algorithm: token_bucket, rate: 1/24h}]
    cooldown: 48h
    on_unreachable: deny
    on_cut: conserve
