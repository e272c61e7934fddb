# The policies for what 9a33d4e added.
policies:
  - name: metered
    match: {path: /metered}
    store_keys: true
    limits: [{name: month, algorithm: quota, rate: 20/month, soft: true}]
    tiers: {by: "attr:plan", sets: [{name: pro, limits: [{name: month, algorithm: quota, rate: 100/month}]}]}
  - name: prepaid
    match: {path: /prepaid}
    store_keys: true
    limits:
      - {name: month, algorithm: quota, rate: 20/month, spill_to: credits}
      - {name: credits, algorithm: quota, rate: 500/lifetime}
  - name: subscription
    match: {path: /subscription}
    store_keys: true
    on_unreachable: share
    limits: [{name: quarter, algorithm: quota, rate: 900/quarter, cycle_from: "attr:since"}]
  - name: renamed
    match: {path: /renamed}
    store_keys: true
    limits: [{name: pictures, unit: pictures, algorithm: quota, rate: 100/month}]
  - name: renewed
    match: {path: /renewed}
    store_keys: true
    limits: [{name: month, algorithm: quota, rate: 100/month}]
  - name: log
    match: {path: /log}
    limits: [{algorithm: sliding_log, rate: 1M/24h}]
  - name: llm
    match: {path: /chat}
    limits:
      - {name: budget, algorithm: quota, rate: "$1,000/lifetime", unit: usd}
      - {name: uncached_input_tokens, algorithm: quota, rate: 1M/lifetime, unit: tokens}
    prices:
      by: attr:model
      per: 1M
      sets:
        - {name: small, costs: {input_tokens: 1, cached_input_tokens: 0.10, output_tokens: 2}}
        - {name: large, costs: {input_tokens: 3, output_tokens: 15}}
