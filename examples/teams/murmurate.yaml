# One cluster for two teams, support and finance. See docs/guides/teams.md.
node: {data_dir: data/teams}
http:
  tokens:
    - {name: shop, token_file: data/shop.token, role: check, policies: [plan, reports]}
    - {name: accounts, token_file: data/accounts.token, role: check, policies: [guessing, user, address, probes, provider]}
    - {name: help-desk, token_file: data/support.token, role: support}
    - {name: finance, token_file: data/finance.token, role: read, policies: [plan, reports]}
    - {name: platform, token_file: data/admin.token, role: admin}
policies:
  # The shop team's, from docs/guides/api-plans.md.
  - name: plan
    protect: true
    match: {path: /v1/**}
    key: [attr:customer]
    require_key: true
    store_keys: true
    keep_usage: 400d
    on_unreachable: share
    limits:
      - {name: rate, algorithm: token_bucket, rate: 5/s}
      - {name: month, algorithm: quota, rate: 10/month, anchor_from: attr:billing_day, notify_at: [80%, 100%]}
    tiers:
      by: attr:plan
      sets:
        - name: pro
          limits:
            - {name: rate, algorithm: token_bucket, rate: 100/s}
            - {name: month, algorithm: quota, rate: 20/month, soft: true}
    webhook:
      url: http://127.0.0.1:9001/
      secret: whsec_ZXhhbXBsZS1vbmx5LWRvLW5vdC1kZXBsb3ktdGhpcw==
      include_keys: true
  - name: reports
    protect: true
    match: {path: /v1/report}
    key: [attr:customer]
    store_keys: true
    limits:
      - {name: included, algorithm: quota, rate: 1/month, anchor_from: attr:billing_day, spill_to: credits}
      - {name: credits, algorithm: quota, rate: 0/lifetime, count_from: attr:credits_bought, max_count: 1M}

  # The accounts team's, from docs/guides/abuse.md and docs/guides/recipes.md.
  - name: guessing
    match: {path: /login, method: POST}
    key: [trim(lower(attr:user)), ip]
    limits: [{algorithm: sliding_log, rate: 5/5min}]
    cooldown: {for: [15min, 1h, 1d]}
  - name: user
    match: {path: /login, method: POST}
    key: [trim(lower(attr:user))]
    limits: [{algorithm: token_bucket, rate: 60/h, burst: 20}]
  - name: address
    match: {path: /login, method: POST}
    key: [ip]
    limits: [{algorithm: token_bucket, rate: 120/h, burst: 50}]
  - name: probes
    match: {path: [/.env, /wp-login.php]}
    key: [ip]
    limits: [{algorithm: sliding_log, rate: 2/min}]
    cooldown: {for: [1min, 10min, 1d], covers: {path: /**}}
  - name: provider
    match: {host: api.provider.example}
    limits:
      - {algorithm: leaky_bucket, rate: 2/s}
