node: {data_dir: data/llm}
policies:
  - name: llm
    protect: true
    match: {path: [/v1/chat/completions, /v1/messages]}
    key: [attr:team]
    require_key: true
    limits:
      - {name: requests, algorithm: token_bucket, rate: 500/min}
      - {name: budget, algorithm: quota, rate: 249.50/month, unit: usd, notify_at: [80%, 100%]}
    prices:
      by: body:model
      per: 1M
      sets:
        - {name: small*, costs: {input_tokens: 0.15, output_tokens: 0.60, cache_write_tokens: 0.30, cached_input_tokens: 0.015}}
        - {name: large*, costs: {input_tokens: 3, output_tokens: 15, cache_write_tokens: 6, cached_input_tokens: 0.30}}
