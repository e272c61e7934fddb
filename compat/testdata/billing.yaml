# The fields of policies that d468645 added.
policies:
  - name: prepaid
    match: {path: /prepaid}
    key: [attr:customer]
    store_keys: true
    keep_usage: 400d
    limits:
      - {name: allowance, algorithm: quota, rate: 100/month, spill_to: credits}
      - {name: credits, algorithm: quota, rate: 50/lifetime}
    tiers: {by: "attr:plan", sets: [{name: internal, unlimited: true}]}
  - name: quarterly
    match: {path: /quarterly}
    key: [attr:customer]
    on_unreachable: share
    limits: [{name: quarter, algorithm: quota, rate: 900/quarter, soft: true}]
  - name: llm
    match: {path: /chat}
    key: [attr:customer]
    limits: [{name: budget, algorithm: quota, rate: "$1,000.50/lifetime", unit: usd}]
    prices:
      by: attr:model
      per: 1M
      sets:
        - {name: small, costs: {input_tokens: 1.5e-1, output_tokens: 0.60}}
        - name: large-*
          costs: {input_tokens: 3, cached_input_tokens: 0.30, output_tokens: 15}
          above: [{input_tokens: 200k, costs: {input_tokens: 6, cached_input_tokens: 0.60, output_tokens: 22.50}}]
