node: {data_dir: data/llmsdk}
policies:
  - name: llm
    protect: true
    match: {attribute: [{name: team}, {name: model}]}
    key: [attr:team]
    require_key: true
    store_keys: true
    limits:
      - {name: budget, algorithm: quota, rate: 249.50/month, unit: usd, notify_at: [80%, 100%]}
    prices:
      by: attr:model
      per: 1M
      default: large*
      sets:
        - {name: small*, costs: {input_tokens: 0.15, cached_input_tokens: 0.015, output_tokens: 0.60}}
        - {name: large*, costs: {input_tokens: 3, cached_input_tokens: 0.30, cache_write_tokens: 3.75, output_tokens: 15}}
