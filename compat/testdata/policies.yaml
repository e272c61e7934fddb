policies:
  - name: api
    match:
      path: /v1/**
      method: [GET, POST, PUT, DELETE]
    key: [header:X-Api-Key | ip]
    limits:
      - name: burst
        algorithm: token_bucket
        rate: 20/s
        burst: 40
      - name: minute
        algorithm: sliding_window
        rate: 600/min
      - name: monthly
        algorithm: quota
        rate: 1M/month
        timezone: America/Sao_Paulo
        anchor: 5
        durable: false
        unit: requests
    durable: false
    tiers:
      by: header:X-Plan
      sets:
        - name: pro
          limits:
            - {name: burst, algorithm: token_bucket, rate: 200/s, burst: 400}
            - {name: minute, algorithm: sliding_window, rate: 6000/min}
    overrides:
      - {key: partner-1, unlimited: true}
      - {key: leaked-key, blocked: true}
      - key_prefix: test-
        limits:
          - {name: burst, algorithm: token_bucket, rate: 5/s}
    exempt:
      - {path: /v1/status}
      - {cidr: 10.0.0.0/8}
    cost:
      default: 1
      by_method:
        - {method: POST, cost: 5}
      attr: units
  - name: login
    match: {host: "*.example.com", path: /login, method: [POST]}
    key: [cookie:device | ip]
    limits:
      - {algorithm: sliding_log, rate: 5/15m}
    cooldown:
      for: 30m
      extend: true
    on_unreachable: deny
    on_cut: conserve
  - name: uploads
    match: {path: /v1/uploads, method: [PUT]}
    key: [header:X-Api-Key]
    limits:
      - {algorithm: concurrency, count: 10, ttl: 1m}
  - name: reports
    match:
      path: /v1/reports/**
      header: [{name: X-Report-Kind, value: full}]
      query: [{name: from}]
      attribute: [{name: region, value: eu}]
    key: [attr:user, query:account]
    limits:
      - algorithm: leaky_bucket
        rate: 2/s
        burst: 10
    deny_status: 503
  - name: signup
    shadow: true
    match: {path: /signup}
    key: [global]
    limits:
      - algorithm: fixed_window
        count: 3000
        period: 24h
        align: first
